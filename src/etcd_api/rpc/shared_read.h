// Lets many calls wait for one native read.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "client/types/errors.h"
#include "quorate/result.h"

namespace quorate::etcd_api {

// At most one read is in flight. Nothing is called after this object's destruction.
template <typename Value>
class SharedRead {
 public:
  using Done = std::function<void(const Result<Value>&)>;

  // `read` must call its argument once, after it has returned.
  explicit SharedRead(std::function<void(Done)> read) : read_(std::move(read)) {}
  SharedRead(const SharedRead&) = delete;
  SharedRead& operator=(const SharedRead&) = delete;

  // Calls `done` with the result of a read that starts no earlier than now.
  void Then(Done done) {
    if (next_.size() >= kMaxWaiting) {
      return done(std::unexpected(internal::MakeError(
          ErrorCode::kOverloaded, ErrorClass::kNotExecuted, "too many calls wait for this node")));
    }
    next_.push_back(std::move(done));
    if (current_.empty()) Start();
  }

 private:
  static constexpr std::size_t kMaxWaiting = 65'536;

  void Start() {
    current_ = std::exchange(next_, {});
    read_([this, alive = std::weak_ptr(alive_)](const Result<Value>& result) {
      if (alive.expired()) return;
      const std::vector<Done> waiting = std::exchange(current_, {});
      if (!next_.empty()) Start();
      for (const Done& done : waiting) done(result);
    });
  }

  const std::function<void(Done)> read_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();
  std::vector<Done> current_;  // arrived before the running read began
  std::vector<Done> next_;     // arrived later
};

}  // namespace quorate::etcd_api
