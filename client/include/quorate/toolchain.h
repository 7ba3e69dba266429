// Rejects a compiler, a language standard or a standard library that is too old. Include this
// header first, so that its message is the only one. The CMake files report its verdict too.
#pragma once

#if __has_include(<version>)
#include <version>
#endif

#if defined(__clang__) ? __clang_major__ < 22 : defined(__GNUC__) && __GNUC__ < 16
#error "Quorate's client library needs GCC 16 or Clang 22, or later. Use one, with -std=c++23."
#elif __cplusplus < 202302L
#error "Quorate's client library needs C++23. Compile with -std=c++23, after any other -std flag."
#elif !defined(__cpp_lib_expected) || !defined(__cpp_lib_format) || \
    (defined(_GLIBCXX_RELEASE) && _GLIBCXX_RELEASE < 16)
#error \
    "Quorate's client library needs the standard library of GCC 16 or later, with std::expected and std::format. Select it with Clang's --gcc-install-dir, or compile with GCC 16."
#else
#define QUORATE_TOOLCHAIN_SUPPORTED
#endif

// A compiler continues after #error, and would bury it under other errors. A missing file stops it.
#ifndef QUORATE_TOOLCHAIN_SUPPORTED
#include <see_the_error_above>
#endif
