// What every command of `quorate` takes.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "client/bulk_client.h"
#include "client/common/quantity.h"
#include "client/types/connection_settings.h"
#include "quorate/client.h"
#include "src/flags/syntax.h"
#include "tools/common/request_ids.h"

namespace quorate {
class Program;
}

namespace quorate::tools {

constexpr std::chrono::hours kLongest{1};  // that any command waits
constexpr std::chrono::hours kLongestTtl{24 * 365 * 10};  // of a key

struct Settings : internal::ConnectionSettings {
  std::string cluster_id = "0";  // in any form that ClusterId takes; 0: any
  std::string deadline_text{};   // empty: the default
  std::uint64_t node = 0;  // 0: not pinned
  bool json = false;
  bool verbose = false;
  std::string traceparent{};  // empty: as the environment says
  // With -v or --json, clients made from client_options() record their requests here.
  std::shared_ptr<RequestIds> request_ids = std::make_shared<RequestIds>();
  const Program* program = nullptr;  // tells which settings are on the command line

  std::chrono::milliseconds deadline() const;
  Options client_options() const;
  // For large transfers. Unless the user has set a deadline, they continue while they progress.
  BulkClient bulk_client() const;
  // The options that make a suggested command reach the same cluster as the same user. Each starts
  // with a space, and is quoted for a shell. Defaults are omitted.
  std::string ConnectionWords() const;
};

void AddGlobalOptions(Syntax app, Settings& settings);

}  // namespace quorate::tools
