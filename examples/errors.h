// How the examples end after a failed call.
#pragma once

#include <iostream>
#include <stdexcept>
#include <utility>

#include "quorate/result.h"

namespace examples {

// EX_TEMPFAIL. It tells `quorate test` that the program met a permitted error, and not a bug.
inline constexpr int kGaveUp = 75;

// A real program would handle errors by their class. This prints one, and returns an exit code.
inline int GiveUp(const quorate::Error& error) {
  std::cerr << ToString(error) + '\n';
  const bool may_pass = error.error_class != quorate::ErrorClass::kFinal ||
                        error.code == quorate::ErrorCode::kSessionExpired;
  return may_pass ? kGaveUp : 1;
}

struct Failure : std::runtime_error {
  explicit Failure(quorate::Error cause)
      : std::runtime_error(ToString(cause)), error(std::move(cause)) {}
  quorate::Error error;
};

template <typename T>
T Checked(quorate::Result<T> result) {
  if (!result) throw Failure(result.error());
  return *std::move(result);
}

}  // namespace examples
