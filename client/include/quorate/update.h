// Client::Update: an atomic read-modify-write of one key, as a compare-and-set loop.
//
//   auto updated = client.Update("tags", [](const std::optional<std::string>& tags) {
//     return tags ? *tags + ",new" : "new";
//   });
#pragma once

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "quorate/callback.h"
#include "quorate/options.h"
#include "quorate/session.h"
#include "quorate/token.h"

namespace quorate {

// The result of an update function. A string is the new value, and std::nullopt is Abort().
struct NewValue {
  enum class Kind : std::uint8_t { kPut, kAbort, kDelete };

  // NOLINTBEGIN(google-explicit-constructor): a function returns these types directly
  NewValue(std::string text) : value(std::move(text)) {}
  NewValue(const char* text) : value(text) {}
  NewValue(std::nullopt_t /*none*/) : kind(Kind::kAbort) {}
  NewValue(std::optional<std::string> text)
      : kind(text ? Kind::kPut : Kind::kAbort), value(std::move(text).value_or("")) {}
  // NOLINTEND(google-explicit-constructor)
  template <std::integral Number>
  NewValue(Number) = delete;          // values are strings: use std::to_string()
  NewValue(std::nullptr_t) = delete;  // values are strings: use Abort() or Delete()

  static NewValue Abort() { return NewValue(Kind::kAbort); }  // leaves the key unchanged
  static NewValue Delete() { return NewValue(Kind::kDelete); }

  Kind kind = Kind::kPut;
  std::string value{};

 private:
  explicit NewValue(Kind action) : kind(action) {}
};

// Receives the current value, or std::nullopt if the key is absent. It is called again after each
// conflict, so it should have no side effects.
using UpdateFunction = Callback<NewValue(const std::optional<std::string>& current)>;

struct UpdateOptions {
  std::chrono::milliseconds timeout{10'000};  // for all attempts together; 0: Options::timeout
  // With a session, a write whose reply was lost is resent and its outcome becomes known.
  quorate::Session session{};
  bool attach = false;  // as in WriteOptions
  // The key's new TTL, or 0 for none. If this is absent, the key keeps its remaining TTL, unless
  // a different lease replaces it.
  std::optional<std::chrono::milliseconds> ttl{};
  quorate::Cancellation cancellation{};
  std::string traceparent{};  // as in CallOptions
  // The key's new lease, or 0 for none. If this is absent, the key keeps its lease or its session,
  // unless `attach` or a TTL replaces it.
  std::optional<std::uint64_t> lease{};

  UpdateOptions& Timeout(std::chrono::milliseconds value) { return timeout = value, *this; }
  UpdateOptions& Session(const quorate::Session& value) { return session = value, *this; }
  UpdateOptions& Attach(bool value = true) { return attach = value, *this; }
  UpdateOptions& Ttl(std::chrono::milliseconds value) { return ttl = value, *this; }
  UpdateOptions& Cancellation(const quorate::Cancellation& value) {
    return cancellation = value, *this;
  }
  UpdateOptions& Traceparent(std::string_view value) { return traceparent = value, *this; }
  UpdateOptions& Lease(std::uint64_t value) { return lease = value, *this; }
};

// The state of the key after the update.
struct UpdateReply {
  bool changed = false;  // false if the function aborted, or deleted an absent key
  bool found = false;    // the key exists
  std::string value{};
  std::uint64_t revision = 0;  // of the value; 0 if the key is absent
  int attempts = 0;            // calls of the function
  Token token{};               // reads that include it see this state
};

}  // namespace quorate
