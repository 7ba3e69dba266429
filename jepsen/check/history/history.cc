#include "jepsen/check/history/history.h"

#include <array>
#include <utility>

namespace quorate::check {
namespace {

constexpr std::array<std::pair<std::string_view, Model>, 20> kModels{{
    {"register", Model::kRegister},
    {"append", Model::kAppend},
    {"counter", Model::kCounter},
    {"set", Model::kSet},
    {"bank", Model::kBank},
    {"lock", Model::kLock},
    {"kv", Model::kKv},
    {"multi-register", Model::kMultiRegister},
    {"queue", Model::kQueue},
    {"fifo-queue", Model::kFifoQueue},
    {"expiry", Model::kExpiry},
    {"watch", Model::kWatch},
    {"election", Model::kElection},
    {"ranges", Model::kRanges},
    // Other names of the same.
    {"unordered-queue", Model::kQueue},
    {"fifo", Model::kFifoQueue},
    {"txn", Model::kMultiRegister},
    {"cas-register", Model::kRegister},
    {"mutex", Model::kLock},
    {"cas", Model::kRegister},
}};
constexpr std::size_t kOwnNames = 14;

}  // namespace

Value Made(const ValueTable& values, const Operation& op) {
  if (op.function == Function::kCas) return values.item(op.value, 1);
  return op.function == Function::kDelete ? kNil : op.value;
}

std::int64_t Added(const ValueTable& values, Value value) {
  std::int64_t amount = 0;
  if (value == kNil) return 1;
  return values.AsNumber(value, amount) ? amount : 0;
}

bool IsReadStep(const ValueTable& values, Value step) {
  const std::string_view function = values.text(values.item(step, 0));
  return function == ":r" || function == ":read";
}

void MoveEvents(std::vector<Operation>& operations, const std::vector<Time>& positions) {
  for (Operation& op : operations) {
    op.invoked = positions[static_cast<std::size_t>(op.invoked)];
    if (op.returned != kNever) op.returned = positions[static_cast<std::size_t>(op.returned)];
  }
}

std::string_view Name(Function function) {
  constexpr std::array<std::string_view, 18> kNames = {
      "read",    "write",   "cas", "delete",      "append",  "add",    "transfer",
      "acquire", "release", "use", "transaction", "enqueue", "dequeue", "watch",
      "follow",  "campaign", "resign", "observe"};
  return kNames[static_cast<std::size_t>(function)];
}

std::string_view Name(Level level) {
  constexpr std::array<std::string_view, 4> kNames = {"strong", "bounded", "session", "eventual"};
  return kNames[static_cast<std::size_t>(level)];
}

std::string_view Name(Model model) {
  for (const auto& [name, named] : kModels) {
    if (named == model) return name;
  }
  return "unknown";
}

Model ModelNamed(std::string_view name) {
  for (const auto& [known, model] : kModels) {
    if (known == name) return model;
  }
  return Model::kUnknown;
}

std::string ModelNames() {
  std::string names;
  for (std::size_t i = 0; i < kOwnNames; ++i) {
    if (i > 0) names += ", ";
    names += kModels[i].first;
  }
  return names;
}

}  // namespace quorate::check
