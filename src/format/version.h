// The version that the programs report, which is that of the client library.
#pragma once

#include "quorate/version.h"

namespace quorate {

inline constexpr const char* kProgramVersion = QUORATE_VERSION_STRING;

}  // namespace quorate
