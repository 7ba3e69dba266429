// The stored results of writes with an idempotency key, as one list in the order of their writes.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <limits>
#include <string>

#include "client/proto/wire.pb.h"
#include "storage/state/state_machine.h"
#include "tests/property/model/result_limit_model.h"

namespace quorate::property {

class IdempotencyModel {
 public:
  // Returns false if `answer` is complete without an execution.
  bool Admit(const wire::Command& command, storage::Applied& answer) const {
    const wire::Idempotency& key = command.idempotency();
    for (const std::string& user : {command.user(), std::string()}) {
      const auto first = std::ranges::find_if(
          results_, [&](const Stored& one) { return one.user == user && one.key == key.key(); });
      if (first == results_.end()) continue;
      if (first->fingerprint == key.fingerprint()) {
        Repeat(command, first->answer, answer);
        return false;
      }
      if (user != command.user()) continue;
      answer.outcome = storage::Outcome::kIdempotencyKeyReused;
      return false;
    }
    if (key.commit_only() && command.range_transaction().then_size() == 0) return true;
    const std::uint64_t held = BytesOf(&command.user());
    if (bytes() < key.max_bytes() &&
        (command.user().empty() || held / 3 < key.max_bytes() - bytes())) {
      return true;
    }
    answer.outcome = storage::Outcome::kTooManyResults;
    answer.have = held;
    return false;
  }

  void Store(const wire::Command& command, const storage::Applied& answer, std::uint64_t clock_us) {
    if (answer.outcome == storage::Outcome::kDenied) return;
    if (answer.outcome == storage::Outcome::kResultLimit) return;
    const wire::Idempotency& key = command.idempotency();
    if (key.commit_only() && !Commits(command, answer)) return;
    const std::uint64_t sum = clock_us + key.lifetime_us();
    results_.push_back({command.user(), key.key(), key.fingerprint(),
                        sum < clock_us ? std::numeric_limits<std::uint64_t>::max() : sum, answer});
  }

  void Forget(std::uint64_t clock_us) {
    while (!results_.empty() && results_.front().deadline_us <= clock_us) results_.pop_front();
  }

  std::uint64_t bytes() const { return BytesOf(nullptr); }

 private:
  struct Stored {
    std::string user;
    std::string key;
    std::uint64_t fingerprint = 0;
    std::uint64_t deadline_us = 0;
    storage::Applied answer;
  };

  static bool Commits(const wire::Command& command, const storage::Applied& answer) {
    wire::WriteResult result;
    return answer.outcome == storage::Outcome::kDone &&
           command.range_transaction().then_size() > 0 && result.ParseFromString(answer.result) &&
           result.range_transaction().succeeded();
  }

  static void Repeat(const wire::Command& command, storage::Applied first,
                     storage::Applied& answer) {
    wire::WriteResult result;
    const std::uint64_t returned =
        result.ParseFromString(first.result) ? ReturnedBytes(command, result) : 0;
    if (ExceedsResultLimit(returned, command.max_result_bytes())) {
      answer.outcome = storage::Outcome::kResultLimit;
      answer.have = returned;
      return;
    }
    first.index = answer.index;
    first.term = answer.term;
    first.repeated = true;
    answer = first;
  }

  std::uint64_t BytesOf(const std::string* user) const {
    std::uint64_t sum = 0;
    for (const Stored& one : results_) {
      if (user != nullptr && one.user != *user) continue;
      sum += 64 + 2 * (1 + one.user.size() + one.key.size()) + one.answer.result.size();
    }
    return sum;
  }

  std::deque<Stored> results_;
};

}  // namespace quorate::property
