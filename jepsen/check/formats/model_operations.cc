#include "jepsen/check/formats/model_operations.h"

#include <algorithm>
#include <array>
#include <initializer_list>
#include <string>
#include <utility>

#include "jepsen/check/history/sentence.h"
#include "jepsen/check/history/versions.h"

namespace quorate::check {
namespace {

constexpr unsigned Bit(Function function) {
  return 1U << static_cast<unsigned>(function);
}

constexpr unsigned Bits(std::initializer_list<Function> functions) {
  unsigned bits = 0;
  for (const Function function : functions) bits |= Bit(function);
  return bits;
}

// SuggestModel() proposes the first model that fits.
constexpr std::array<std::pair<Model, unsigned>, 14> kModelOperations{{
    {Model::kRegister,
     Bits({Function::kRead, Function::kWrite, Function::kCas, Function::kDelete})},
    {Model::kAppend, Bits({Function::kRead, Function::kAppend})},
    {Model::kCounter, Bits({Function::kRead, Function::kAdd})},
    {Model::kSet, Bits({Function::kRead, Function::kAdd})},
    {Model::kBank, Bits({Function::kRead, Function::kTransfer})},
    {Model::kLock, Bits({Function::kAcquire, Function::kRelease, Function::kUse, Function::kRead,
                         Function::kWrite, Function::kDelete})},
    {Model::kKv, Bits({Function::kRead, Function::kWrite, Function::kAppend, Function::kCas,
                       Function::kDelete})},
    {Model::kMultiRegister, Bits({Function::kTransaction})},
    {Model::kQueue, Bits({Function::kEnqueue, Function::kDequeue})},
    {Model::kFifoQueue, Bits({Function::kEnqueue, Function::kDequeue})},
    {Model::kExpiry, Bits({Function::kRead, Function::kWrite})},
    {Model::kWatch, Bits({Function::kRead, Function::kWrite, Function::kDelete, Function::kWatch,
                          Function::kFollow})},
    {Model::kElection,
     Bits({Function::kCampaign, Function::kResign, Function::kObserve, Function::kFollow,
           Function::kRead, Function::kWrite, Function::kDelete})},
    {Model::kRanges, Bits({Function::kRead, Function::kTransaction})},
}};

// Sets and bank balances are read as lists, and a counter never is. A register may hold anything.
bool IsPossibleResult(Model model, const ValueTable& values, Value result) {
  const bool is_list = values.kind(result) == ValueTable::Kind::kList;
  if (result == kNil) return true;
  if (model == Model::kSet || model == Model::kBank) return is_list;
  return model != Model::kCounter || !is_list;
}

// Only Quorate's format has the steps and indexes that the model `ranges` needs. Its transactions
// fit no other model.
bool HasPossibleSteps(const History& history, Model model, const Operation& op) {
  const bool is_own = history.format == Format::kQuorate;
  if (model != Model::kRanges) return !is_own || op.function != Function::kTransaction;
  if (!is_own) return false;
  if (op.is_read() && !op.ok()) return true;
  if (op.ok() && (op.is_read() ? op.certificate.index : op.revision) == kAbsent) return false;
  if (IsReceiptRead(op)) return op.result == kNil || op.revision != kAbsent;
  return ParseSteps(history.values, op.value).has_value();
}

const Operation* FirstUnsupported(const History& history, Model model, unsigned supported) {
  // The search, which checks other formats, knows only acquisitions and releases.
  if (HasHolders(model) && history.format != Format::kQuorate) {
    supported &= Bits({Function::kAcquire, Function::kRelease, Function::kUse});
  }
  for (const Operation& op : history.operations) {
    const bool known = (supported & Bit(op.function)) != 0 &&
                       HasPossibleSteps(history, model, op) &&
                       (!op.is_read() || IsPossibleResult(model, history.values, op.result));
    if (!known) return &op;
  }
  return nullptr;
}

std::string SuggestModel(const History& history) {
  for (const auto& [model, supported] : kModelOperations) {
    if (FirstUnsupported(history, model, supported) == nullptr) {
      return "use --model " + std::string(Name(model));
    }
  }
  return "no model supports all operations in this history";
}

}  // namespace

std::expected<void, std::string> ValidateOperations(const History& history) {
  const auto* const own =
      std::find_if(kModelOperations.begin(), kModelOperations.end(),
                   [&](const auto& each) { return each.first == history.model; });
  const Operation* op = FirstUnsupported(history, own->first, own->second);
  if (op == nullptr) return {};
  return std::unexpected("the model " + std::string(Name(history.model)) + " does not support " +
                         Called(history, *op) +
                         (op->is_read() && op->has_result
                              ? ", which returned " + history.values.Show(op->result)
                              : "") +
                         ": " + SuggestModel(history));
}

}  // namespace quorate::check
