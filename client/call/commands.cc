#include "client/call/commands.h"

#include "client/proto/wire.pb.h"

namespace quorate::internal {
namespace {

// Protobuf's types of fields.
constexpr int kVarint = 0;
constexpr int kFixed64 = 1;
constexpr int kBytes = 2;

// Takes what a string would, and only counts it: lengths come before what they are of.
struct Counter {
  std::size_t bytes = 0;

  void push_back(char /*byte*/) { ++bytes; }
  void append(std::string_view text) { bytes += text.size(); }
};

template <typename Out>
void AppendTag(Out& out, int number, int type) {
  out.push_back(static_cast<char>(number << 3 | type));
}

template <typename Out>
void AppendVarint(Out& out, std::uint64_t value) {
  while (value >= 0x80) {
    out.push_back(static_cast<char>(value | 0x80));
    value >>= 7;
  }
  out.push_back(static_cast<char>(value));
}

std::uint64_t ZigZag(std::int64_t number) {
  const auto bits = static_cast<std::uint64_t>(number);
  return (bits << 1) ^ (number < 0 ? ~std::uint64_t{0} : 0);
}

template <typename Out>
void AppendValue(Out& out, int number, std::string_view bytes) {
  AppendTag(out, number, kBytes);
  AppendVarint(out, bytes.size());
  out.append(bytes);
}

template <typename Out>
void AppendValue(Out& out, int number, std::uint64_t value) {
  AppendTag(out, number, kVarint);
  AppendVarint(out, value);
}

template <typename Out>
void AppendValue(Out& out, int number, std::int64_t value) {
  AppendValue(out, number, ZigZag(value));
}

template <typename Out>
void AppendValue(Out& out, int number, bool flag) {
  if (flag) AppendValue(out, number, std::uint64_t{1});
}

template <typename Out>
void AppendValue(Out& out, int number, Newer newer) {
  if (newer.value != 0) AppendValue(out, number, newer.value);
}

template <typename Out>
void AppendValue(Out& out, int number, Fixed64 fixed) {
  AppendTag(out, number, kFixed64);
  for (int shift = 0; shift < 64; shift += 8) {
    out.push_back(static_cast<char>(fixed.value >> shift));
  }
}

template <typename Out>
void AppendFields(Out& out, std::initializer_list<Field> fields) {
  for (const Field& field : fields) {
    std::visit([&](const auto& value) { AppendValue(out, field.number, value); }, field.value);
  }
}

void AppendMessage(std::string& out, int number, std::size_t bytes,
                   std::initializer_list<Field> fields) {
  AppendTag(out, number, kBytes);
  AppendVarint(out, bytes);
  AppendFields(out, fields);
}

std::size_t BytesOf(std::initializer_list<Field> fields) {
  Counter counter;
  AppendFields(counter, fields);
  return counter.bytes;
}

}  // namespace

std::string EncodeCommand(int operation, std::initializer_list<Field> fields) {
  constexpr std::size_t kMaxStart = 6;  // tag and length
  const std::size_t bytes = BytesOf(fields);
  std::string out;
  out.reserve(kMaxStart + bytes + kMaxSessionRefBytes);
  AppendMessage(out, operation, bytes, fields);
  return out;
}

void AppendSessionRef(std::string& command, const SessionRef& session) {
  using Wire = wire::SessionRef;
  const std::initializer_list<Field> fields = {
      {Wire::kIdFieldNumber, session.id},
      {Wire::kSeqFieldNumber, session.seq},
      {Wire::kAckedBelowFieldNumber, session.acked_below},
      {Wire::kOrderedFieldNumber, session.ordered},
      {Wire::kIncarnationFieldNumber, Fixed64{session.incarnation}},
      {Wire::kReportsReceivedFieldNumber, session.reports_received}};
  if (session.guard_key.empty()) {
    return AppendMessage(command, wire::Command::kSessionFieldNumber, BytesOf(fields), fields);
  }
  const std::initializer_list<Field> guard = {
      {Wire::kGuardKeyFieldNumber, session.guard_key},
      {Wire::kGuardRevisionFieldNumber, Newer{session.guard_revision}}};
  AppendMessage(command, wire::Command::kSessionFieldNumber, BytesOf(fields) + BytesOf(guard),
                fields);
  AppendFields(command, guard);
}

}  // namespace quorate::internal
