"""Checks which build flags change the names of the client's constructors. tests/install checks the linker error."""

import subprocess
import sys
import unittest

COMPILER, FOLDERS = sys.argv[1:3]

REJECTED = """-D_GLIBCXX_DEBUG -D_GLIBCXX_USE_CXX11_ABI=0 -DBOOST_ASIO_ENABLE_HANDLER_TRACKING
    -DBOOST_ASIO_CUSTOM_HANDLER_TRACKING=<tracking.h> -DBOOST_ASIO_ENABLE_BUFFER_DEBUGGING -DBOOST_ASIO_DISABLE_THREADS
    -DBOOST_ASIO_DISABLE_THREAD_KEYWORD_EXTENSION -DBOOST_ASIO_DISABLE_EPOLL -DBOOST_ASIO_DISABLE_EVENTFD
    -DBOOST_ASIO_HAS_IO_URING_AS_DEFAULT -DBOOST_ASIO_DISABLE_STD_ATOMIC -DBOOST_ASIO_DISABLE_STD_EXCEPTION_PTR""".split()
REJECTED_WITH_SHARED_LOOP = ["-fno-rtti", "-fno-exceptions"]
ACCEPTED = """-O3 -DNDEBUG -pthread -fvisibility=hidden -fsanitize=address -D_GLIBCXX_ASSERTIONS -D_GLIBCXX_USE_CXX11_ABI=1
    -DBOOST_ASIO_NO_TS_EXECUTORS -DBOOST_ASIO_USE_TS_EXECUTOR_AS_DEFAULT -DBOOST_ASIO_SEPARATE_COMPILATION""".split()


def tags(*flags: str) -> list[str]:
    """Returns the tags for a client with its own thread, and for one on the application's loop."""
    includes = [f"-I{folder}" for folder in FOLDERS.split(";") if folder]
    text = subprocess.check_output(
        [COMPILER, "-std=c++23", "-E", "-P", *includes, *flags, "-x", "c++", "-"],
        text=True,
        input="#include <quorate/abi.h>\n@QUORATE_ABI@QUORATE_SHARED_LOOP_ABI\n",
    )
    return text.split("@")[-2:]


class BuildFlags(unittest.TestCase):
    def test_only_layout_flags_change_the_names(self) -> None:
        default = tags()
        for flags, changes in (
            (REJECTED, [True, True]),
            (REJECTED_WITH_SHARED_LOOP, [False, True]),
            (ACCEPTED, [False, False]),
        ):
            for flag in flags:
                with self.subTest(flag):
                    self.assertEqual([tag != usual for tag, usual in zip(tags(flag), default)], changes)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
