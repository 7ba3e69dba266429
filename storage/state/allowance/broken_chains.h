// Remembers the chains in which a command has exceeded its allowance, or has stopped its run.
//
// A chain is the commands of one sender that are in the log together. After one is deferred, so are
// the others, unread. That keeps their order, and each could otherwise read one large value.
//
//   row                      value
//   session/deferred/CHAIN   empty
//
// Leaders reuse the numbers of chains, so there are no more rows than concurrent senders.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "client/proto/wire.pb.h"
#include "storage/state/key_space.h"
#include "storage/state/ordered_number.h"

namespace quorate::storage {

// Applier thread only.
class BrokenChains {
 public:
  static constexpr std::string_view kRowPrefix = "session/deferred/";

  // `name` starts with kRowPrefix. Returns false if it is malformed.
  bool LoadRow(std::string_view name) {
    name.remove_prefix(kRowPrefix.size());
    const auto chain = ConsumeOrdered(name);
    return chain && name.empty() && chains_.insert(*chain).second;
  }

  bool Defers(const wire::Command& command) const {
    return !command.starts_chain() && chains_.contains(command.chain());
  }
  // Records the outcome of a command in the chain.
  void Update(std::uint64_t chain, bool broken, KeySpace& rows) {
    if (broken && chains_.insert(chain).second) rows.PutRow(RowOf(chain), {});
    if (!broken && chains_.erase(chain) > 0) rows.DeleteRow(RowOf(chain));
  }

 private:
  static std::string RowOf(std::uint64_t chain) {
    std::string name(kRowPrefix);
    AppendOrdered(name, chain);
    return name;
  }

  std::set<std::uint64_t> chains_;
};

}  // namespace quorate::storage
