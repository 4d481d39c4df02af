#!/bin/sh
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# image.sh FOLDER ROOT MODULES: the kernel, the disk and the SSH keys of the machine.
set -eu
folder=$1 root=$2 modules=$3
tree=$folder/tree

mkdir "$tree"
tar --create --directory "$root" --exclude=./boot --exclude=./usr/src --exclude=./usr/include \
    --exclude=./usr/lib/gcc --exclude=./usr/libexec/gcc . | tar --extract --directory "$tree"
cp "$root"/boot/vmlinuz-* "$folder/kernel"
kernel=$(ls "$tree/usr/lib/modules")
install -D --target-directory "$tree/usr/lib/modules/$kernel/extra" "$modules/spl.ko" "$modules/zfs.ko"
chroot "$tree" depmod "$kernel"
install "$(dirname "$0")/init.sh" "$tree/init"

ssh-keygen -q -t ed25519 -N '' -C tests -f "$folder/key"
install -D -m 600 "$folder/key.pub" "$tree/root/.ssh/authorized_keys"
echo "openzfs $(cat "$tree/etc/ssh/ssh_host_ed25519_key.pub")" >"$folder/known_hosts"

mke2fs -q -t ext4 -O ^has_journal -d "$tree" "$folder/disk" 1G
rm -r "$tree"
