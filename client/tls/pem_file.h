// The size limit of files with certificates, keys and revocation lists. OpenSSL has none.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <string>

#include "client/common/validation.h"

namespace quorate::tls {

// The programs copy more than this from a pipe, so that a truncated copy is rejected too.
inline constexpr std::int64_t kMaxPemFileBytes = 8 << 20;

inline std::string PemFileTooLargeText() {
  return "the file is too large: a PEM file is limited to " +
         std::to_string(kMaxPemFileBytes >> 20) + " MiB";
}

// A file that cannot be read passes, because loading it reports that.
inline Validation<> ValidatePemSize(const std::string& path) {
  struct stat found{};
  if (::stat(path.c_str(), &found) != 0 || found.st_size <= kMaxPemFileBytes) return {};
  return std::unexpected(PemFileTooLargeText());
}

}  // namespace quorate::tls
