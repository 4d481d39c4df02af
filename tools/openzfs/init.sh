#!/bin/sh
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# The first process of the machine. QEMU's user network gives its guest the address below.
set -eu
export PATH=/usr/sbin:/usr/bin

mount -t proc proc /proc
mount -t sysfs sysfs /sys
mountpoint -q /dev || mount -t devtmpfs devtmpfs /dev
mkdir -p /dev/pts /vdev
ln -s /proc/self/fd /dev/fd
mount -t devpts devpts /dev/pts
for folder in /run /tmp /vdev; do
    mount -t tmpfs -o size=75% tmpfs "$folder"
done

# udev is only here for the links in /dev/zvol. Its other rules would read each new volume.
find /usr/lib/udev/rules.d -type f ! -name '*zvol*' -delete
/usr/lib/systemd/systemd-udevd --daemon
modprobe --all virtio_net loop
modprobe zfs zfs_arc_max=134217728 zvol_threads=2

ip link set lo up
ip link set eth0 up
ip address add 10.0.2.15/24 dev eth0
mkdir /run/sshd
exec /usr/sbin/sshd -D -e -f /dev/null -h /etc/ssh/ssh_host_ed25519_key -o AuthenticationMethods=publickey \
    -o MaxSessions=100
