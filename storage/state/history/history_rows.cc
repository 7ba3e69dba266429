#include "storage/state/history/history_rows.h"

#include <algorithm>
#include <array>
#include <cstddef>

#include "base/varint.h"
#include "storage/state/ordered_number.h"
#include "storage/state/stored_record.h"

namespace quorate::storage {
namespace {

constexpr std::string_view kMarkRows = "h/m";
constexpr std::size_t kKeyGroupBytes = 8;
constexpr std::size_t kKeyContinues = kKeyGroupBytes + 1;
// The state row starts with 0 if history is off, and with 1 if it is on. This form is on too, and
// has imported_through and resumed_at before the other numbers.
constexpr std::uint64_t kImportedForm = 2;

// The numbers of the state row, in their stored order. The prefix follows them.
template <typename State>
auto NumbersOf(State& state) {
  auto& status = state.status;
  return std::array{&status.floor,
                    &status.retention_us,
                    &status.max_bytes,
                    &status.changes,
                    &status.bytes,
                    &status.removed_below,
                    &state.removed_in_entry,
                    &state.last_change,
                    &state.oldest_mark.index,
                    &state.oldest_mark.clock_us,
                    &state.newest_mark.index,
                    &state.newest_mark.clock_us};
}

}  // namespace

std::string EncodeHistoryState(const HistoryState& state) {
  std::string out;
  if (state.status.imported_through != 0) {
    AppendVarints(out, kImportedForm, state.status.imported_through, state.status.resumed_at);
  } else {
    AppendVarint(out, state.status.enabled ? 1 : 0);
  }
  for (const std::uint64_t* const number : NumbersOf(state)) AppendVarint(out, *number);
  return out.append(state.status.prefix);
}

Result<HistoryState> ReadHistoryState(const ReadableState& state) {
  return state.GetRow(kHistoryStateRow).and_then(DecodeHistoryState);
}

Result<HistoryState> DecodeHistoryState(const std::optional<std::string>& row) {
  HistoryState decoded;
  if (!row) return decoded;
  std::string_view in = *row;
  const std::optional<std::uint64_t> form = TakeVarint(in);
  if (!form || *form > kImportedForm) return FailForm();
  decoded.status.enabled = *form != 0;
  if (*form == kImportedForm) {
    decoded.status.imported_through = TakeVarint(in).value_or(0);
    const std::optional<std::uint64_t> resumed_at = TakeVarint(in);
    if (decoded.status.imported_through == 0 || !resumed_at) return FailForm();
    decoded.status.resumed_at = *resumed_at;
  }
  for (std::uint64_t* const field : NumbersOf(decoded)) {
    const std::optional<std::uint64_t> number = TakeVarint(in);
    if (!number) return FailForm();
    *field = *number;
  }
  decoded.status.prefix = in;
  return decoded;
}

void AppendPastRow(std::string& out, std::string_view key, raft::Index index) {
  out.append(kPastRows);
  for (; key.size() > kKeyGroupBytes; key.remove_prefix(kKeyGroupBytes)) {
    out.append(key.substr(0, kKeyGroupBytes)).push_back(kKeyContinues);
  }
  out.append(key).append(kKeyGroupBytes - key.size(), '\0');
  out.push_back(static_cast<char>(key.size()));
  AppendOrdered(out, index);
}

std::string PastRow(std::string_view key, raft::Index index) {
  std::string name;
  AppendPastRow(name, key, index);
  return name;
}

std::optional<raft::Index> ParsePastRow(std::string_view name, std::string& key) {
  if (!name.starts_with(kPastRows)) return std::nullopt;
  name.remove_prefix(kPastRows.size());
  key.clear();
  for (std::size_t length = kKeyContinues; length == kKeyContinues;) {
    if (name.size() <= kKeyGroupBytes) return std::nullopt;
    length = static_cast<unsigned char>(name[kKeyGroupBytes]);
    key.append(name.substr(0, std::min(length, kKeyGroupBytes)));
    name.remove_prefix(kKeyGroupBytes + 1);
  }
  return ConsumeOrdered(name);
}

void AppendChangeRow(std::string& out, raft::Index index, std::uint32_t number) {
  out.append(kChangeRows);
  AppendOrdered(out, index);
  for (int shift = 24; shift >= 0; shift -= 8) out.push_back(static_cast<char>(number >> shift));
}

std::string ChangeRow(raft::Index index, std::uint32_t number) {
  std::string name;
  AppendChangeRow(name, index, number);
  return name;
}

std::optional<StoredChangeRow> ParseChangeRow(std::string_view name, std::string_view value) {
  if (!name.starts_with(kChangeRows)) return std::nullopt;
  name.remove_prefix(kChangeRows.size());
  const std::optional<std::uint64_t> index = ConsumeOrdered(name);
  const std::optional<std::uint64_t> bytes = TakeVarint(value);
  if (!index || !bytes || name.size() != sizeof(std::uint32_t)) return std::nullopt;
  std::uint32_t number = 0;
  for (const char byte : name) number = number << 8 | static_cast<unsigned char>(byte);
  return StoredChangeRow{*index, number, *bytes, value};
}

std::string MarkRow(raft::Index index) {
  std::string name(kMarkRows);
  AppendOrdered(name, index);
  return name;
}

std::optional<HistoryMark> ParseMarkRow(std::string_view name, std::string_view value) {
  if (!name.starts_with(kMarkRows)) return std::nullopt;
  name.remove_prefix(kMarkRows.size());
  const std::optional<std::uint64_t> index = ConsumeOrdered(name);
  const std::optional<std::uint64_t> clock_us = TakeVarint(value);
  if (!index || !clock_us) return std::nullopt;
  return HistoryMark{*index, *clock_us};
}

}  // namespace quorate::storage
