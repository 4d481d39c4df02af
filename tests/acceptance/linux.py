# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tiny Linux systems from the node's own BusyBox and kernel, so that nothing has to be downloaded."""

from __future__ import annotations

_ROOT = """
set -e
busybox=$(command -v busybox) || { echo 'BusyBox is missing: apt install busybox' >&2; exit 1; }
cd "$(mktemp -d)"
trap 'rm -rf "$PWD"' EXIT
mkdir bin sbin etc dev proc sys tmp
cp "$busybox" bin/
for library in $(ldd "$busybox" | grep -o '/[^ ]*'); do cp --parents -L "$library" .; done
for program in sh true grep; do ln -s busybox "bin/$program"; done
chmod 755 .
"""

BUILD_TEMPLATE = f"""{_ROOT}
ln -s ../bin/busybox sbin/init
echo ::sysinit:/bin/true > etc/inittab
tar -czf "$1" .
"""
"""Writes a container template to $1. Its init does nothing."""

FIND_KERNEL = 'test -r "/boot/vmlinuz-$(uname -r)"'

EMPTY = "empty"
"""What a VM has in its memory after a boot."""
_WRITE = """
cat >> init <<'END'
while true; do
    read -t 2 line
    value=${line:-$value}
    echo "memory: $value"
done
END
chmod 755 init
write="dd of=$1 bs=64K conv=notrunc,fsync status=none"
$write
$write seek=1 < "/boot/vmlinuz-$(uname -r)"
find . | "$busybox" cpio -o -H newc | gzip -1 | $write seek=384
"""
INSTALL = f"""{_ROOT}
printf '%s\\n' '#!/bin/sh' value={EMPTY} > init
{_WRITE}"""
"""Writes :data:`BOOT_SECTOR` from its input to the empty disk $1, a kernel at 64 KiB, and an initrd at 24 MiB.

The system remembers the last word that it got on its serial port, and answers each line with it.
"""

CLEAN = "clean"
"""What a server has in its memory after a boot if its last shutdown has come to its end."""
INSTALL_SERVER = f"""{_ROOT}
mkdir modules
number=100
needed='virtio_pci virtio_blk ata_piix sr_mod isofs button evdev'
for file in $(modprobe --show-depends -a $needed | awk '$1 == "insmod" && !seen[$2]++ {{ print $2 }}'); do
    number=$((number + 1))
    case $file in *.xz) xz -dc "$file" ;; *.zst) zstd -dc "$file" ;; *) cat "$file" ;; esac > modules/$number.ko
done
printf '%s\\n' '#!/bin/sh' "shutdown_s=$2" "mounts=$3" > init
cat >> init <<'END'
/bin/busybox --install -s /bin
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
for module in /modules/*; do insmod $module; done
note() {{ printf "$1" | dd of=/dev/vda seek=40 count=1 conv=sync,fsync 2> /dev/null; }}
value=$(dd if=/dev/vda skip=40 count=1 2> /dev/null | tr -d '\\0')
value=${{value:-{EMPTY}}}
note {EMPTY}
[ -z "$mounts" ] || until mount -t iso9660 -o ro /dev/sr0 /tmp; do sleep 1; done
for input in /sys/class/input/event*; do
    grep -q 'Power Button' $input/device/name || continue
    (dd if=/dev/input/${{input##*/}} of=/dev/null bs=24 count=1; sleep $shutdown_s; note {CLEAN}; poweroff -f) &
done
END
{_WRITE}"""
"""The same for a server, which needs $2 seconds to shut down, and mounts its ISO if $3 is not empty."""

BUILD_ISO = 'genisoimage -quiet -o "$1" /etc/hostname'

TALK = r"""
alarm 120;
my ($socket, $word) = @ARGV;
my $port = IO::Socket::UNIX->new($socket) or die "$socket: $!\n";
print $port "$word\n";
while (<$port>) { /^memory: (\S+)\s/ or next; print $1; exit }
die "The VM has stopped.\n";
"""
"""Perl that sends a line to that system, and prints its answer."""

VM = {"memory": 256, "serial0": "socket"}
DISK_GIB = 0.03125

# The 16-bit boot protocol of Linux. The firmware reads 32 KiB at a time.
_LOADER = bytes.fromhex(
    "31c0 8ec0 bb007c b80103 b91100 b600 cd13"  # write sector 17: a recovery distrusts a boot that writes nothing
    "31c0 8ed8 8ec0 e88e00 680010 0fa1"  # read the setup code to fs:0
    "640fb606f101 058100 a3087d c606077d20"  # go on after its last sector, with the buffer at 2000:0
    "66bf00001000 bde002 e84300"  # copy 23 MiB to 1 MiB: the kernel
    "c706087d00c0 66bf0000000c 6466893e1802 bd8000 e82b00"  # copy 4 MiB to 192 MiB: the initrd
    "0fa0 1f c7061002ff81 66c7061c0200004000"  # in the header: type of loader, flags, size of the initrd
    "c706240200de c7062802407d"  # end of the heap, command line
    "fa 1e07 1e17 bc00e0 ea00002010"  # set the segments and the stack, and jump to the setup code
    "e82600 6689f8 a32a7d 66c1e810 a22c7d 88262f7d"  # copy: read, and make edi the destination
    "be107d b90040 b487 cd15 6681c700800000 4d 75d8 c3"  # int 0x15: move the buffer there; bp times
    "be007d b442 cd13 8306087d40 c3"  # read: int 0x13, and advance the sector
)
_TABLES = bytes.fromhex(
    "1000 4000 0000 0010 8000000000000000"  # for int 0x13: 64 sectors to 1000:0, from sector 128
    "0000000000000000 0000000000000000 ffff000002930000 ffff000000930000"  # for int 0x15: source and destination
    "0000000000000000 0000000000000000"
)
_COMMAND_LINE = b"console=ttyS0 quiet nokaslr cryptomgr.notests"
BOOT_SECTOR = (_LOADER.ljust(256, b"\0") + _TABLES + _COMMAND_LINE).ljust(510, b"\0") + b"\x55\xaa"
