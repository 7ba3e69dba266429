// Hand-written logs for the rules that random commands rarely reach.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "raft/entry.h"

namespace quorate::property {

struct NamedLog {
  std::string name;
  std::vector<raft::Entry> entries{};
};

// The same commands under any feature version, including commands that are too new for it.
std::vector<NamedLog> ScriptedLogs(std::uint32_t version);

}  // namespace quorate::property
