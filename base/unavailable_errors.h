// The errors that mean that an optional file operation is unavailable, although the disk works.
#pragma once

#include <array>
#include <cerrno>

namespace quorate::storage {

// File systems and sandboxes disagree on the code. For link(), exFAT returns EPERM, a security
// module EACCES, and a file system that allows one name for each file EMLINK.
inline constexpr std::array kUnavailableErrors{EOPNOTSUPP, ENOSYS, EPERM, EACCES, EINVAL, EMLINK};

}  // namespace quorate::storage
