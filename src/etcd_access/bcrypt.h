// bcrypt, etcd's password hash, in the text form "$2a$COST$" followed by the salt and the digest.
// All functions are thread-safe.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "client/common/validation.h"

namespace quorate::etcd_access {

// Each step doubles the time. etcd's default of 10 takes about 60 ms.
inline constexpr int kMaxBcryptCost = 14;
// bcrypt ignores the rest of a password.
inline constexpr std::size_t kMaxBcryptPasswordBytes = 72;

// Checks the form and the cost, without hashing.
Validation<> ValidateBcryptHash(std::string_view hash);
// Hashes with a new salt and etcd's default cost. Returns an empty string if the password contains
// a zero byte, or if libcrypt fails.
std::string BcryptHash(const std::string& password);
bool MatchesBcryptHash(const std::string& password, const std::string& hash);

}  // namespace quorate::etcd_access
