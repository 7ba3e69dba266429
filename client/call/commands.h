// Commands, encoded as wire.proto's Command by hand: no message objects on the way of a write.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <variant>

namespace quorate::internal {

struct Fixed64 {
  std::uint64_t value = 0;
};

// A uint64 that is left out if it is 0. An idempotency key's fingerprint is a hash of the encoded
// command, so a field that is added to an existing command must not change its default encoding.
struct Newer {
  std::uint64_t value = 0;
};

// A field of a message. Flags that are not set are left out.
struct Field {
  int number = 0;  // below 16: its tag is one byte
  std::variant<std::string_view, std::uint64_t, std::int64_t, bool, Fixed64, Newer> value{};
};

// `operation` is the number of the command's field that has these.
std::string EncodeCommand(int operation, std::initializer_list<Field> fields);

struct SessionRef {
  std::uint64_t id = 0;
  std::uint64_t seq = 0;
  std::uint64_t acked_below = 0;
  bool ordered = false;
  std::uint64_t incarnation = 0;
  std::string_view guard_key{};  // left out if it is empty
  std::uint64_t guard_revision = 0;  // left out if it is 0
  bool reports_received = false;
};

// What AppendSessionRef() adds at most, without a guard key.
inline constexpr std::size_t kMaxSessionRefBytes = 48;

// Behind an encoded command: fields may come in any order.
void AppendSessionRef(std::string& command, const SessionRef& session);

}  // namespace quorate::internal
