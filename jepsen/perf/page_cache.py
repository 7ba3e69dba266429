"""Keeps a running server's files in the page cache, or removes them from it."""

import contextlib
import ctypes
import mmap
import os
import pathlib
import resource
import subprocess
from collections.abc import Iterator

from pidfd import pidfd_open

SYS_PROCESS_MADVISE, MADV_PAGEOUT = 440, 21  # on x86-64 and arm64
CHUNK_BYTES = 1 << 30  # One call handles less than 2 GiB.
MAX_CACHED_SHARE = 0.05


def _page_out_mappings(pid: int, directory: pathlib.Path) -> None:
    """The kernel keeps pages that are mapped, as etcd's are. The call fails without the capability CAP_SYS_NICE."""
    process = pidfd_open(pid)
    try:
        for line in pathlib.Path(f"/proc/{pid}/maps").read_text("utf-8").splitlines():
            if f" {directory.resolve()}/" in line:
                begin, end = (int(address, 16) for address in line.split()[0].split("-"))
                for address in range(begin, end, CHUNK_BYTES):
                    chunk = (ctypes.c_size_t * 2)(address, min(CHUNK_BYTES, end - address))
                    ctypes.CDLL(None).syscall(SYS_PROCESS_MADVISE, process, chunk, ctypes.c_size_t(1), MADV_PAGEOUT, 0)
    finally:
        os.close(process)


def _is_cold(files: list[pathlib.Path]) -> bool:
    listed = subprocess.run(
        ["fincore", "--bytes", "--noheadings", "--output", "RES,SIZE", *files],
        capture_output=True,
        text=True,
        check=False,
    )
    numbers = [int(word) for word in listed.stdout.split()]
    return sum(numbers[0::2]) < MAX_CACHED_SHARE * sum(numbers[1::2])


def _files_in(directory: pathlib.Path) -> list[pathlib.Path]:
    return [path for path in directory.rglob("*") if path.is_file()]


@contextlib.contextmanager
def resident(directory: pathlib.Path) -> Iterator[None]:
    """Reads and maps the files. Some virtual machines drop unmapped pages within seconds, even if memory is free."""
    with contextlib.ExitStack() as stack:
        limits = resource.getrlimit(resource.RLIMIT_NOFILE)
        stack.callback(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
        resource.setrlimit(resource.RLIMIT_NOFILE, (limits[1], limits[1]))  # Each mapping keeps a descriptor.
        for path in _files_in(directory):
            with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
                if os.fstat(file.fileno()).st_size > 0:
                    stack.enter_context(
                        mmap.mmap(file.fileno(), 0, mmap.MAP_SHARED | mmap.MAP_POPULATE, mmap.PROT_READ)
                    )
        yield


def evict(pid: int, directory: pathlib.Path) -> bool:
    """Returns whether the files are now known to be uncached."""
    os.sync()
    files = _files_in(directory)
    try:
        _page_out_mappings(pid, directory)
        for path in files:
            with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        return _is_cold(files)
    except OSError:
        return False
