"""Process file descriptors. conda-forge's Python is built without os.pidfd_open."""

import ctypes
import os

SYS_PIDFD_OPEN = 434  # on x86-64 and arm64


def pidfd_open(pid: int) -> int:
    descriptor: int = ctypes.CDLL(None, use_errno=True).syscall(SYS_PIDFD_OPEN, pid, 0)
    if descriptor < 0:
        error = ctypes.get_errno()
        raise OSError(error, os.strerror(error))
    return descriptor
