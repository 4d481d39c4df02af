# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Stands in for pmxcfs: mounts a folder of a lab's node. Runs with Debian's Python: ``lab_files.py FOLDER``."""

import errno
import stat
import sys

from fusepy import FUSE, FuseOSError, Operations

from lab import ask


class LabFiles(Operations):
    """Each write reaches the lab at once. There are no permissions and no empty folders."""

    use_ns = True

    def __init__(self, folder):
        self.folder = folder

    def _ask(self, do, path, **more):
        answer = ask("file", {"do": do, "path": (self.folder + path).rstrip("/"), **more})
        if "errno" in answer:
            raise FuseOSError(getattr(errno, answer["errno"]))
        return answer

    def _content(self, path):
        return self._ask("read", path)["text"].encode()

    def getattr(self, path, fh=None):
        found = {} if path == "/" else self._ask("read", path)
        if "text" not in found:
            return {"st_mode": stat.S_IFDIR | 0o755, "st_nlink": 2}
        return {"st_mode": stat.S_IFREG | 0o640, "st_nlink": 1, "st_size": len(found["text"].encode())}

    def readdir(self, path, fh):
        return [".", "..", *self._ask("list", path)["names"]]

    def read(self, path, size, offset, fh):
        return self._content(path)[offset : offset + size]

    def create(self, path, mode, fi=None):
        self._ask("write", path, text="")
        return 0

    def write(self, path, data, offset, fh):
        self._ask("write", path, text=(self._content(path)[:offset] + data).decode())
        return len(data)

    def truncate(self, path, length, fh=None):
        self._ask("write", path, text=self._content(path)[:length].decode())

    def rename(self, old, new):
        self._ask("rename", old, target=self.folder + new)

    def unlink(self, path):
        self._ask("delete", path)

    def chmod(self, *_arguments):
        return 0

    chown = utimens = chmod


if __name__ == "__main__":
    FUSE(LabFiles(sys.argv[1]), sys.argv[1], nothreads=True, attr_timeout=0, entry_timeout=0, direct_io=True)
