#!/bin/sh
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# modules.sh FOLDER ROOT: compile spl.ko and zfs.ko in the Debian of packages.sh, which stays as it is.
set -eu
folder=$1 root=$2

mount -t proc proc "$root/proc"
mount -t tmpfs tmpfs "$root/dev"
touch "$root/dev/null"
mount --bind /dev/null "$root/dev/null"
mount -t tmpfs tmpfs "$root/tmp"
cp -a "$root/usr/src" "$folder/src"
mount --bind "$folder/src" "$root/usr/src"
install "$(dirname "$0")/compiler.py" "$root/tmp/compiler"

chroot "$root" sh -eu <<'INSIDE'
cd /usr/src
objects=$(realpath linux-headers-*-cloud-amd64) source=$(realpath linux-headers-*-common)
# Type information is made from debugging information, of which there is none.
sed -i /CONFIG_DEBUG_INFO_BTF_MODULES/d "$objects/include/config/auto.conf"
export KCFLAGS='-g0 -O1' KERNEL_CC=/tmp/compiler
cd zfs-*
./configure --disable-dependency-tracking --with-config=kernel --with-linux="$source" --with-linux-obj="$objects" \
    </dev/null
make -C module -j"$(nproc)" </dev/null
INSIDE

cp "$folder"/src/zfs-*/module/spl.ko "$folder"/src/zfs-*/module/zfs.ko "$folder"
umount "$root/usr/src"
rm -r "$folder/src"
