// Converts etcd's users and roles into the rows of the native policy.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "tools/convert/bolt_reader.h"

namespace quorate::convert {

struct AccessRows {
  bool enforced = false;
  std::size_t users = 0;
  std::size_t roles = 0;
  std::map<std::string, std::string> rows{};  // empty if etcd has neither users nor roles
  std::vector<std::string> problems{};
  std::vector<std::string> warnings{};
};

// The policy counts as changed at `revision`.
Result<AccessRows> ConvertAccess(const BoltReader& file, std::uint64_t revision);

}  // namespace quorate::convert
