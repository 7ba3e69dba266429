#include "jepsen/check/formats/missing_values.h"

#include <algorithm>
#include <array>
#include <format>
#include <string_view>

namespace quorate::check {
namespace {

bool NeedsArgument(Function function) {
  static constexpr std::array kFunctions{Function::kWrite,    Function::kCas,
                                         Function::kAppend,   Function::kEnqueue,
                                         Function::kTransfer, Function::kTransaction};
  return std::ranges::contains(kFunctions, function);
}

// Lists the fields that the reader ignores, such as ":val, :node".
std::string IgnoredFields(const Edn& event) {
  static constexpr std::array<std::string_view, 6> kUsed{"process", "type", "f",
                                                         "key",     "time", "index"};
  std::string names;
  for (std::size_t i = 0; i < event.items.size(); i += 2) {
    const std::string_view name = event.items[i].text;
    if (name.empty() || std::ranges::contains(kUsed, name)) continue;
    names += std::format("{}:{}", names.empty() ? "" : ", ", name);
  }
  return names;
}

std::string RenamingHint(const Edn& event) {
  const std::string names = IgnoredFields(event);
  return names.empty() ? "" : std::format(": rename the field that holds it (found {})", names);
}

}  // namespace

std::size_t MissingValues::PositionOf(const Operation& op) const {
  return static_cast<std::size_t>(&op - history_.operations.data());
}

void MissingValues::Invoked(const Operation& op, const Edn& event) {
  if (event.Find("value") != nullptr) return;
  if (NeedsArgument(op.function)) {
    writes_[PositionOf(op)] = {
        .line = op.number,
        .message = std::format("the {} has no :value in its :invoke or :ok{}", Name(op.function),
                               RenamingHint(event))};
  } else if (op.function == Function::kAdd && !IgnoredFields(event).empty()) {
    // It is legal, and adds 1 to a counter.
    CountCaveat(history_.caveats, "the other fields of an :add without a :value were ignored",
                std::format("line {}", op.number));
  }
}

void MissingValues::Completed(const Operation& op, const Edn& event) {
  const bool has_value = event.Find("value") != nullptr;
  if (op.outcome == Outcome::kFail || (op.ok() && has_value)) writes_.erase(PositionOf(op));
  if (!op.ok() || (!op.is_read() && op.function != Function::kDequeue)) return;
  some_read_has_value_ = some_read_has_value_ || has_value;
  if (some_read_has_value_ || first_read_) return;
  const std::string hint = RenamingHint(event);
  if (hint.empty()) return;
  first_read_ =
      Problem{.line = op.number,
              .message = std::format("no :ok of a {} has a :value{}", Name(op.function), hint)};
}

std::optional<MissingValues::Problem> MissingValues::Find() const {
  if (!writes_.empty()) return writes_.begin()->second;
  return some_read_has_value_ ? std::nullopt : first_read_;
}

}  // namespace quorate::check
