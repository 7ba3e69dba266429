// Serves the document "salvage/INDEX:FIRST:LAST": one page of the keys that this node can still
// read, however stale they are. docs/reference/wire-protocol.md has the format.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "src/server/protocol/request.h"

namespace quorate::server {

class ReadExecutor;
class Replica;

struct SalvageQuery {
  raft::Index index = 0;  // of the earlier pages; 0 for the first page
  std::string first;
  std::string last;  // empty: no upper bound
};

// Returns nullopt unless `name` is that of a salvage document.
std::optional<SalvageQuery> ParseSalvageQuery(std::string_view name);

// For the event loop's thread.
class SalvageHandler {
 public:
  struct Deps {
    const Replica& replica;
    ReadExecutor& reads;
  };
  explicit SalvageHandler(const Deps& deps) : deps_(deps) {}

  // The request must have been admitted.
  void Handle(SalvageQuery query, Request request);

 private:
  const Deps deps_;
};

}  // namespace quorate::server
