#!/bin/sh
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# packages.sh FOLDER MIRROR APT_SETTINGS: a minimal Debian with a compiler, a kernel and the source of ZFS.
# The kernel and ZFS are only unpacked: their scripts would load modules and talk to the ZFS of this machine.
set -eu
root=$1/root mirror=$2 settings=$3
programs=acl,iproute2,kmod,openssh-server,procps,psmisc,python3,udev
compiler=file,gcc,libc6-dev,libelf1t64,make

mmdebstrap --mode=root --variant=apt --skip=cleanup/apt/lists --aptopt="$settings" \
    --keyring=/usr/share/keyrings/debian-archive-keyring.gpg --include="$programs,$compiler" \
    --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/man/*' \
    --dpkgopt='path-exclude=/usr/share/locale/*' \
    trixie "$root" "deb $mirror trixie main contrib" "deb $mirror trixie-backports main contrib"

chroot "$root" sh -eu <<'INSIDE'
needs() {
    apt-cache depends --important "$1" | sed -n "s/^ *Depends: \($2.*\)/\1/p"
}
mkdir /debs
cd /debs
headers=$(needs linux-headers-cloud-amd64 linux-headers-)
kernel=${headers#linux-headers-}
apt-get -qq download "linux-image-$kernel" "$headers" $(needs "$headers" 'linux-\(headers\|kbuild\)-')
apt-get -qq -t trixie-backports download zfs-dkms zfsutils-linux
apt-get -qq -t trixie-backports --no-install-recommends install $(needs zfsutils-linux/trixie-backports lib) </dev/null
for file in *.deb; do
    dpkg-deb --fsys-tarfile "$file" | tar --extract --keep-directory-symlink --directory /
done
ls linux-headers-* zfs-dkms_* >/versions
rm -r /debs /var/lib/apt/lists /var/cache/apt
INSIDE
