// How fresh a read is asked to be: --read, --on-unmet, --sla, --explain.
#pragma once

#include <string>

#include "quorate/client.h"
#include "src/flags/syntax.h"
#include "tools/common/settings.h"

namespace quorate::tools {

struct ReadArguments {
  std::string read = "strong";
  std::string sla{};
  std::string on_unmet{};  // empty: as --read says
  bool explain = false;

  Level level() const;
  ReadOptions options(const Settings& settings) const;  // without the SLA
  // For `get`. kInvalid: the SLA conflicts with the level.
  Result<ReadOptions> OptionsWithSla(const Settings& settings) const;
  const std::string& name() const { return sla.empty() ? read : sla; }  // as it was asked for
};

// Only reads of keys can ask for an earlier state with as-of.
enum class ReadLevels { kAll, kWithoutAsOf };

// --read and --on-unmet. What makes no sense is a usage error that says why.
void AddLevelOptions(Syntax command, ReadArguments& arguments, ReadLevels levels);
// These, --sla and --explain.
void AddReadOptions(Syntax command, ReadArguments& arguments);

}  // namespace quorate::tools
