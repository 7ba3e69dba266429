// The converter reports errors as storage does.
#pragma once

#include <string>

#include "base/result.h"

namespace quorate::convert {

using storage::ErrorCode;
using storage::Fail;
using storage::Forward;
using storage::Result;
using storage::Status;

inline std::unexpected<storage::Error> Damaged(const std::string& what) {
  return Fail(ErrorCode::kCorrupt, "etcd's data is damaged: " + what +
                                       ". Use another snapshot, or the data of another member");
}

}  // namespace quorate::convert
