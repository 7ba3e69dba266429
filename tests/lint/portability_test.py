#!/usr/bin/env python3
"""Checks that the client library uses Linux and glibc extensions only in its portability header, and no timed wait
that depends on the build of the standard library."""

import re
import unittest
from pathlib import Path

CLIENT = Path(__file__).resolve().parents[2] / "client"
HEADER = CLIENT / "common/portability.h"

POSIX_HEADERS = set(
    "arpa/inet.h fcntl.h netdb.h netinet/in.h netinet/tcp.h poll.h pthread.h spawn.h sys/socket.h "
    "sys/stat.h sys/types.h sys/wait.h unistd.h".split()
)
LIBRARY_FOLDERS = ("absl/", "boost/", "google/", "openssl/", "quorate/")
# The client calls C functions as ::name(). Add a function here if POSIX.1-2008 has it.
POSIX_FUNCTIONS = set(
    "accept access bind clock_gettime close faccessat fcntl getpeername getpid getsockname gmtime_r inet_ntop "
    "inet_pton kill listen mkdtemp poll read setsockopt shutdown sigpending sigtimedwait stat waitpid".split()
)
# Extensions that POSIX headers declare too.
EXTENSIONS = re.compile(
    r"""\b(
    \w+_np | __linux__ | __GLIBC\w* | _GNU_SOURCE | environ | program_invocation_\w+ | TEMP_FAILURE_RETRY
  | accept4 | dup3 | execvpe | explicit_bzero | getentropy | getrandom | gettid | inet_aton | memmem | memrchr | mkostemp
  | pipe2 | ppoll | pthread_sigqueue | secure_getenv | strchrnul | syscall | timegm
  | CLOCK_(BOOTTIME|TAI|\w+_COARSE|\w+_RAW) | MSG_(DONTWAIT|MORE|ZEROCOPY) | O_(DIRECT|NOATIME|PATH|TMPFILE)
  | SOCK_(CLOEXEC|NONBLOCK) | SO_(PEERCRED|REUSEPORT) | TCP_(?!NODELAY)[A-Z_]+
)\b | "/(proc|sys)/""",
    re.VERBOSE,
)
# Some builds of libstdc++ time these by the wall clock. A wait of zero only polls, and a call of a plain name is ours.
TIMED_WAIT = re.compile(
    r"(?:\.|->|::)((?:wait|try_acquire|try_lock(?:_shared)?)_(?:for|until))\((?!std::chrono::seconds\(0\)\))"
    r"|\b((?:pthread_\w+|sem)_timed\w+)\("
)


def without_comments(source):
    return re.sub(r"(^|\s)//.*", "", source)


def timed_waits_in(source):
    return {match[1] or match[2] for match in TIMED_WAIT.finditer(without_comments(source))}


def extensions_in(source):
    code = without_comments(source)
    headers = re.findall(r"^#\s*include <(\S+\.h)>", code, re.MULTILINE)
    functions = re.findall(r"(?<![\w>])::([a-z]\w*)\(", code)
    return (
        {name for name in headers if name not in POSIX_HEADERS and not name.startswith(LIBRARY_FOLDERS)}
        | set(functions) - POSIX_FUNCTIONS
        | {match[0] for match in EXTENSIONS.finditer(code)}
    )


class Portability(unittest.TestCase):
    def test_only_the_header_uses_extensions(self):
        sources = [file for file in CLIENT.rglob("*") if file.suffix in (".h", ".cc") and file != HEADER]
        self.assertGreater(len(sources), 100)
        found = [f"{file}: {name}" for file in sources for name in extensions_in(file.read_text("utf-8"))]
        self.assertEqual(found, [], f"move these to {HEADER}, with a POSIX fallback")

    def test_injected_extensions_are_found(self):
        source = "#include <sys/epoll.h>\n::eventfd(0, 0);\npthread_setname_np(self, name);\nint type = SOCK_CLOEXEC;\n"
        self.assertEqual(extensions_in(source), {"sys/epoll.h", "eventfd", "pthread_setname_np", "SOCK_CLOEXEC"})

    def test_posix_and_comments_are_accepted(self):
        self.assertEqual(extensions_in("#include <unistd.h>\n::close(std::move(file));  // unlike accept4()\n"), set())


class TimedWaits(unittest.TestCase):
    def test_none_can_follow_the_wall_clock(self):
        """The header's fallback is for other systems than glibc."""
        sources = [file for file in CLIENT.rglob("*") if file.suffix in (".h", ".cc") and file != HEADER]
        self.assertGreater(len(sources), 100)
        found = [f"{file}: {name}" for file in sources for name in timed_waits_in(file.read_text("utf-8"))]
        self.assertEqual(found, [], "use the waits of client/common/timed_wait.h")

    def test_injected_waits_are_found(self):
        source = "changed.wait_for(lock, time);\ndone->wait_until(end);\nslots.try_acquire_for(1s);\n::sem_timedwait(s, t);\n"
        self.assertEqual(timed_waits_in(source), {"wait_for", "wait_until", "try_acquire_for", "sem_timedwait"})

    def test_polls_and_comments_are_accepted(self):
        self.assertEqual(timed_waits_in("done.wait_for(std::chrono::seconds(0));  // not done.wait_for(1s)\n"), set())


if __name__ == "__main__":
    unittest.main(verbosity=2)
