// A history told as events: invocations and completions of processes, as Jepsen writes them,
// whatever the syntax was.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/check/formats/edn.h"
#include "jepsen/check/formats/event_order.h"
#include "jepsen/check/formats/missing_values.h"
#include "jepsen/check/formats/nemesis_events.h"
#include "jepsen/check/formats/pairing.h"
#include "jepsen/check/formats/readers.h"

namespace quorate::check {

// Any may be missing. The data belong to the caller.
struct Event {
  const Edn* process = nullptr;
  const Edn* type = nullptr;
  const Edn* f = nullptr;
  const Edn* value = nullptr;
  const Edn* key = nullptr;
  const Edn* time = nullptr;  // in nanoseconds
  // A :fail says that the operation took place and compared unequal (Jepsen's logs of 2014).
  bool fail_is_unequal = false;
  const Edn* index = nullptr;
  const Edn* map = nullptr;  // the whole event, if its fields have names
};

class EventHistory {
 public:
  explicit EventHistory(const ReadOptions& options)
      : options_(options), pairing_(history_), nemesis_(history_), missing_values_(history_) {}

  // False: error() says why.
  bool Add(const Event& event, std::uint64_t line);
  void AddCaveat(std::string_view what, std::uint64_t line);
  // After the last event: what the operations mean together. False: error() says why, and
  // error_line() where.
  bool Finish(EventClock clock);
  History Take() { return std::move(history_); }

  std::size_t size() const { return history_.operations.size(); }
  const std::string& error() const { return error_; }
  std::uint64_t error_line() const { return error_line_; }

 private:
  bool Says(std::string error, std::uint64_t line = 0);
  bool Invoke(const Event& event, std::int64_t process, Function function, std::uint64_t line);
  bool Complete(const Event& event, std::int64_t process, Function function, Outcome outcome);
  void SetClock(const Event& event, std::uint64_t line);
  Value ArgumentOf(Function function, const Edn& value);
  void CompareArguments(const Edn& completed, Operation& operation);
  std::int64_t ProcessOf(const Edn& process);
  bool TakeKey(const Event& event, Operation& operation);
  Value ToValue(const Edn& datum);
  void NoteFault(const Event& event);
  Value TransferOf(const Edn& value);
  Value TransactionOf(const Edn& value);
  Value AccountOf(const Edn& name);
  bool Drained(const Event& event, std::int64_t process);
  Model Recognised() const;
  void SetInitial();
  bool SetsWhereNil() const;
  bool FindKeys();
  void TakeKeysFromValues();
  bool AppendsToLists() const;
  void MakeTransactions();
  bool AreNumbersByKey() const;
  void SeparateElements();
  void NameAccounts();

  void Note(Function function) { seen_ |= 1U << static_cast<unsigned>(function); }
  bool Saw(Function function) const { return (seen_ >> static_cast<unsigned>(function) & 1U) != 0; }

  bool SawOnlyReads() const { return seen_ == 1U << static_cast<unsigned>(Function::kRead); }

  const ReadOptions& options_;
  History history_;
  Pairing pairing_;
  NemesisEvents nemesis_;
  MissingValues missing_values_;
  std::vector<FaultEvent> fault_events_;
  std::int64_t last_index_ = 0;
  bool index_goes_back_ = false;
  std::string error_;
  std::uint64_t error_line_ = 0;
  std::uint32_t seen_ = 0;
  bool has_keys_ = false;
  bool is_map_of_text_ = false;  // "get" and "put" rather than "read" and "write"
};

}  // namespace quorate::check
