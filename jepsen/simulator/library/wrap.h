// Replaces functions of the C library.
#pragma once

#include <dlfcn.h>

#include <cerrno>

namespace quorate::whole {

// Exports an extern "C" function under the C library's name. Calls within this library use the
// function's own name, so they bypass other preloaded libraries. On x86-64, a function with integer
// parameters can replace a variadic one.
#define QUORATE_REPLACE(name, function) \
  asm(".globl " #name "\n.type " #name ",@function\n.set " #name "," #function)

// The function that this library has replaced. The variable has no guard, which could block.
#define QUORATE_REAL(name)                                 \
  ([] {                                                    \
    static void* next = nullptr;                           \
    if (next == nullptr) next = ::dlsym(RTLD_NEXT, #name); \
    return reinterpret_cast<decltype(&::name)>(next);      \
  }())

// Converts the kernel's convention for errors to the C library's.
inline long SetErrno(long result) {
  constexpr long kMaxErrno = 4095;
  if (result >= 0 || result < -kMaxErrno) return result;
  errno = static_cast<int>(-result);
  return -1;
}

}  // namespace quorate::whole
