// The replacements that syscall() also needs.
#pragma once

#include <cstddef>
#include <ctime>

namespace quorate::whole {

// Whether the file describes the real machine, so that fopen() and syscall() must not find it.
bool IsHiddenFile(const char* path);

extern "C" {

long NanoSleep(const timespec* duration, timespec* left);
long SetTimer(int fd, int flags, const itimerspec* setting, itimerspec* old);
long GetRandom(unsigned char* data, std::size_t size);
long Futex(const int* word, int operation, int expected, const timespec* timeout);

}  // extern "C"

}  // namespace quorate::whole
