// The global prefixes and the open notices.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "client/proto/limits.h"
#include "client/proto/wire.pb.h"
#include "storage/state/state_machine.h"

namespace quorate::property {

class GlobalModel {
 public:
  struct Span {
    std::string first;
    std::string last;  // empty: no upper bound

    bool Has(const std::string& key) const { return first <= key && (last.empty() || key < last); }
  };

  void BeginEntry(raft::Term term) {
    if (std::exchange(term_, term) != term) notices.clear();
  }
  bool IsGlobal(const std::string& key) const {
    return std::ranges::any_of(prefixes, [&](const auto& one) { return key.starts_with(one); });
  }
  bool Announces(raft::Index notice, const std::string& key) const {
    return notices.contains(notice) &&
           std::ranges::any_of(notices.at(notice), [&](const Span& one) { return one.Has(key); });
  }

  // The lowest key of a range that is global, or that a notice omits, is one of the bounds.
  bool Admits(const wire::Command& command, raft::Index notice) const {
    return std::ranges::all_of(SpansOf(command), [&](const Span& span) {
      const auto has_global = [&](const std::string& prefix) {
        return span.Has(prefix) || (span.Has(span.first) && span.first.starts_with(prefix));
      };
      if (std::ranges::none_of(prefixes, has_global)) return true;
      const auto is_covered = [&](const Span& one) {
        return one.last.empty() || !span.Has(one.last) || Announces(notice, one.last);
      };
      return Announces(notice, span.first) && std::ranges::all_of(notices.at(notice), is_covered);
    });
  }

  void Execute(const wire::UpdateNotices& update, storage::Applied& answer) {
    for (const raft::Index notice : update.close()) notices.erase(notice);
    for (const auto& span : update.open()) {
      notices[answer.index].push_back({span.first(), span.last()});
      answer.have = wait_us;
    }
  }

  void Execute(const wire::ChangeGlobal& change, storage::Applied& answer) {
    const std::uint64_t wait = change.wait_us();
    if (wait != 0 && (wait < wire::kMinGlobalWaitUs || wait > wire::kMaxGlobalWaitUs)) {
      answer.outcome = storage::Outcome::kRejected;
      return;
    }
    if (prefixes.empty()) wait_us = wire::kDefaultGlobalWaitUs;
    if (wait != 0) wait_us = wait;
    if (change.has_add()) answer.found = !prefixes.insert(change.add()).second;
    if (change.has_remove()) answer.found = prefixes.erase(change.remove()) > 0;
    if (prefixes.empty()) wait_us = 0;
    wire::WriteResult result;
    result.mutable_global()->set_wait_us(wait_us);
    for (const std::string& prefix : prefixes) result.mutable_global()->add_prefixes(prefix);
    answer.result = result.SerializeAsString();
  }

  std::set<std::string> prefixes;
  std::uint64_t wait_us = 0;
  std::map<raft::Index, std::vector<Span>> notices;

 private:
  static Span One(const std::string& key) { return {key, key + '\0'}; }

  template <typename Write>
  static void AddSingle(const Write& write, std::vector<Span>& spans) {
    if (write.has_put()) spans.push_back(One(write.put().key()));
    if (write.has_delete_()) spans.push_back(One(write.delete_().key()));
    if (write.has_increment()) spans.push_back(One(write.increment().key()));
    if (write.has_append()) spans.push_back(One(write.append().key()));
    if (write.has_touch()) spans.push_back(One(write.touch().key()));
  }

  static void AddRanges(const wire::RangeTransaction& transaction, std::vector<Span>& spans) {
    for (const auto* branch : {&transaction.then(), &transaction.otherwise()}) {
      for (const wire::RangeOperation& operation : *branch) {
        if (operation.has_put()) spans.push_back(One(operation.put().key()));
        if (operation.has_transaction()) AddRanges(operation.transaction(), spans);
        if (!operation.has_delete_()) continue;
        const wire::KeyRange& range = operation.delete_().range();
        spans.push_back(range.has_last() ? Span{range.first(), range.last()} : One(range.first()));
      }
    }
  }

  static std::vector<Span> SpansOf(const wire::Command& command) {
    std::vector<Span> spans;
    if (command.has_change_access() || command.has_change_history() ||
        command.change_global().ByteSizeLong() > 0) {
      spans.emplace_back();
    }
    AddSingle(command, spans);
    for (const auto& operation : command.transaction().then()) AddSingle(operation, spans);
    for (const auto& operation : command.transaction().otherwise()) AddSingle(operation, spans);
    if (command.has_compare_and_set()) spans.push_back(One(command.compare_and_set().key()));
    if (command.has_delete_range()) {
      spans.push_back({command.delete_range().first(), command.delete_range().last()});
    }
    AddRanges(command.range_transaction(), spans);
    return spans;
  }

  raft::Term term_ = 0;
};

}  // namespace quorate::property
