// base/ has the primitives that every other folder may use. Reading order:
//   result.h, assert.h           errors and assertions
//   bytes.h                      reference-counted byte strings
//   file_system.h                the interface to the disk
//   little_endian.h, varint.h    integer encodings
//   crc32c.h, siphash.h          checksums and hashes
//   standard_files.h             protects file descriptors 0 to 2 at startup
//
// How storage reports failure: as values.
#pragma once

#include <expected>
#include <string>

namespace quorate::storage {

enum class ErrorCode {
  kIo,        // read, write or sync failed; final for the process unless said otherwise
  kNoSpace,   // the disk is full
  kNotFound,  // no such file, or nothing to open
  kExists,    // would overwrite
  kCorrupt,   // bytes that were durable have changed: the node is quarantined
  kMismatch,  // the directory of another node, cluster or format
  kLocked,    // another process holds the directory
  kInvalid,   // the caller asked for something that cannot be
  kExpired,   // a view that was held for too long: a new one is as good
};

struct Error {
  ErrorCode code = ErrorCode::kIo;
  // What was wrong, where, and what to do: a full sentence without trailing period.
  std::string message;
};

template <typename T>
using Result = std::expected<T, Error>;
using Status = Result<void>;

[[gnu::cold]] inline std::unexpected<Error> Fail(ErrorCode code, std::string message) {
  return std::unexpected(Error{code, std::move(message)});
}

// Passes the error of one result on as another's: `if (!size) return Forward(size);`
template <typename T>
[[gnu::cold]] std::unexpected<Error> Forward(const Result<T>& failed) {
  return std::unexpected(failed.error());
}

}  // namespace quorate::storage

// Leaves the function with the error if `expression`, a Status, is one.
#define QUORATE_RETURN_IF_ERROR(expression)                    \
  do {                                                         \
    if (auto quorate_status = (expression); !quorate_status) { \
      return ::quorate::storage::Forward(quorate_status);      \
    }                                                          \
  } while (false)
