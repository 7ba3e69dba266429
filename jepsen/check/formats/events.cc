#include "jepsen/check/formats/events.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "jepsen/check/history/sentence.h"

namespace quorate::check {
namespace {

std::optional<Function> FunctionNamed(std::string_view name) {
  static constexpr std::array<std::pair<std::string_view, Function>, 21> kNames{{
      {"read", Function::kRead},       {"get", Function::kRead},
      {"r", Function::kRead},          {"write", Function::kWrite},
      {"put", Function::kWrite},       {"w", Function::kWrite},
      {"cas", Function::kCas},         {"append", Function::kAppend},
      {"add", Function::kAdd},         {"inc", Function::kAdd},
      {"delete", Function::kDelete},   {"transfer", Function::kTransfer},
      {"acquire", Function::kAcquire}, {"release", Function::kRelease},
      {"use", Function::kUse},         {"txn", Function::kTransaction},
      {"lock", Function::kAcquire},    {"unlock", Function::kRelease},
      {"enqueue", Function::kEnqueue}, {"dequeue", Function::kDequeue},
      {"drain", Function::kDequeue},
  }};
  for (const auto& [known, function] : kNames) {
    if (known == name) return function;
  }
  return std::nullopt;
}

bool IsName(const Edn* datum) {
  return datum != nullptr && (datum->kind == Edn::Kind::kKeyword ||
                              datum->kind == Edn::Kind::kText || datum->kind == Edn::Kind::kSymbol);
}

// [[:r 9 nil] [:w 8 1]], whatever the operation is called.
bool IsTransaction(const Edn* value) {
  if (value == nullptr || value->kind != Edn::Kind::kVector || value->items.empty()) return false;
  const Edn& first = value->items.front();
  if (first.kind != Edn::Kind::kVector || first.items.size() != 3 || !IsName(&first.items[0])) {
    return false;
  }
  static constexpr std::array<std::string_view, 5> kParts = {"r", "w", "read", "write", "append"};
  return std::find(kParts.begin(), kParts.end(), first.items[0].text) != kParts.end();
}

// The value of an operation on one of many independent objects: [key value]. Jepsen prints the tag
// that says so, or leaves it out.
bool IsTuple(const Edn* value) {
  return value != nullptr &&
         (value->is_tuple || (value->kind == Edn::Kind::kVector && value->items.size() == 2 &&
                              IsTransaction(&value->items[1])));
}

const Edn* Untupled(const Edn* value) {
  return IsTuple(value) ? &value->items[1] : value;
}

bool HasOnlyKnownSteps(const ValueTable& values, Value transaction) {
  if (transaction != kNil && values.kind(transaction) != ValueTable::Kind::kList) return false;
  return std::ranges::all_of(values.items(transaction), [&](Value step) {
    const std::string_view name = values.text(values.item(step, 0));
    return values.item_count(step) == 3 &&
           (IsReadStep(values, step) || name == ":w" || name == ":write" || name == ":append");
  });
}

bool ReadsNilInTransaction(const ValueTable& values, const Operation& op) {
  return op.function == Function::kTransaction && op.ok() && op.has_result &&
         std::ranges::any_of(values.items(op.value), [&](Value step) {
           return values.item(step, 2) == kNil && IsReadStep(values, step);
         });
}

bool ReturnsValue(const Operation& op) {
  return op.is_read() || op.function == Function::kDequeue;
}

// Whether it was invoked with [key nil], as only operations on independent objects are.
bool AsksForKey(const ValueTable& values, const Operation& op) {
  return values.IsPair(op.value) && values.item(op.value, 1) == kNil;
}

// Of an operation that fits the keyed form. A cas on a register of pairs begins with a pair or nil.
bool ComparesByKey(const ValueTable& values, const Operation& op) {
  const Value key = values.item(op.value, 0);
  return op.function == Function::kCas && key != kNil &&
         values.kind(key) != ValueTable::Kind::kList;
}

// Whether its value can be read as [key value].
bool FitsKeyedForm(const ValueTable& values, const Operation& op) {
  if (op.function == Function::kCas) {
    return values.item_count(op.value) == 3 ||
           (values.IsPair(op.value) && values.IsPair(values.item(op.value, 1)));
  }
  if (!values.IsPair(op.value)) return false;
  if (!ReturnsValue(op) || !op.ok() || op.result == kNil) return true;
  return values.IsPair(op.result) && values.item(op.result, 0) == values.item(op.value, 0);
}

std::string_view WithoutColon(std::string_view name) {
  return name.substr(name.starts_with(':') ? 1 : 0);
}

}  // namespace

bool EventHistory::Says(std::string error, std::uint64_t line) {
  error_ = std::move(error);
  error_line_ = line;
  return false;
}

void EventHistory::AddCaveat(std::string_view what, std::uint64_t line) {
  CountCaveat(history_.caveats, what, "line " + std::to_string(line));
}

void EventHistory::SetClock(const Event& event, std::uint64_t line) {
  constexpr Time kMax = (Time{1} << 62) - 1;  // so that differences do not overflow
  const bool has_time = event.time != nullptr && event.time->kind != Edn::Kind::kNothing;
  const bool is_usable = has_time && event.time->kind == Edn::Kind::kInteger &&
                         event.time->integer >= -kMax && event.time->integer <= kMax;
  pairing_.SetClock(is_usable ? event.time->integer : kNever);
  if (has_time && !is_usable) AddCaveat("times that are not nanosecond counts were ignored", line);
  if (event.index == nullptr || event.index->kind != Edn::Kind::kInteger) return;
  if (event.index->integer < 0) return;  // Jepsen's mark for an operation without an index
  index_goes_back_ = index_goes_back_ || event.index->integer < last_index_;
  last_index_ = event.index->integer;
}

bool EventHistory::Add(const Event& event, std::uint64_t line) {
  const bool is_transaction = IsTransaction(Untupled(event.value));
  // Elle's transactions need not say who did what.
  const bool has_process = event.process != nullptr && event.process->kind != Edn::Kind::kNothing;
  if (!has_process && !is_transaction) return Says("the operation has no :process");
  SetClock(event, line);
  if (IsName(event.process) && event.process->text.starts_with("nemesis")) {
    NoteFault(event);
    return true;
  }
  if (!IsName(event.type)) return Says("the operation has no :type");
  const std::int64_t process = has_process ? ProcessOf(*event.process) : 0;
  const std::string& type = event.type->text;
  const std::optional<Function> begun = pairing_.Begun(process);
  if (!begun && type == "info") {  // a remark
    if (is_transaction || (IsName(event.f) && FunctionNamed(event.f->text))) {
      AddCaveat("operations with an :info but no :invoke were skipped", line);
    }
    return true;
  }
  if (!IsName(event.f) && !is_transaction) return Says("the operation has no :f");
  const std::string_view name = IsName(event.f) ? std::string_view(event.f->text) : "txn";
  auto function = FunctionNamed(name);
  if (!function) return Says("no model supports the operation :" + event.f->text);
  is_map_of_text_ = is_map_of_text_ || name == "get" || name == "put";
  if (type == "invoke") {
    if (is_transaction) function = Function::kTransaction;
    return Invoke(event, process, *function, line);
  }
  if (begun == Function::kTransaction) function = Function::kTransaction;
  if (name == "drain" && type == "ok") return Drained(event, process);
  if (name == "drain" && type == "info") {
    return Says("a :drain with an unknown outcome is not supported by any model");
  }
  if (type == "ok") return Complete(event, process, *function, Outcome::kOk);
  if (type == "fail") return Complete(event, process, *function, Outcome::kFail);
  if (type == "info") return Complete(event, process, *function, Outcome::kInfo);
  return Says("expected :invoke, :ok, :fail or :info as :type, not :" + type);
}

void EventHistory::NoteFault(const Event& event) {
  if (!IsName(event.f)) return;
  const bool says = event.value != nullptr && event.value->kind != Edn::Kind::kNothing;
  nemesis_.Add(event.f->text, says ? PlainText(history_.values, ToValue(*event.value)) : "",
               std::ssize(fault_events_));
  fault_events_.push_back({.position = pairing_.now(), .clock = pairing_.clock()});
}

// Names are kept as values, and count as negative numbers.
std::int64_t EventHistory::ProcessOf(const Edn& process) {
  if (process.kind == Edn::Kind::kInteger && process.integer >= 0) return process.integer;
  return -static_cast<std::int64_t>(ToValue(process));
}

bool EventHistory::Invoke(const Event& event, std::int64_t process, Function function,
                          std::uint64_t line) {
  Operation* operation = pairing_.Invoke(process, line);
  if (operation == nullptr) return Says(pairing_.error());
  operation->function = function;
  if (event.map != nullptr) missing_values_.Invoked(*operation, *event.map);
  if (!TakeKey(event, *operation)) return false;
  if (const Edn* value = Untupled(event.value)) operation->value = ArgumentOf(function, *value);
  Note(function);
  return true;
}

bool EventHistory::Complete(const Event& event, std::int64_t process, Function function,
                            Outcome outcome) {
  Operation* operation = pairing_.Complete(process, function, outcome);
  if (operation == nullptr) return Says(pairing_.error());
  if (event.map != nullptr) missing_values_.Completed(*operation, *event.map);
  operation->compared_unequal =
      event.fail_is_unequal && outcome == Outcome::kFail && function == Function::kCas;
  if (outcome != Outcome::kOk) return true;
  if (!TakeKey(event, *operation)) return false;
  const Edn* value = Untupled(event.value);
  switch (function) {
    case Function::kRead:
    case Function::kDequeue:
      operation->has_result = true;
      if (value != nullptr) operation->result = ToValue(*value);
      break;
    case Function::kTransaction:
      operation->has_result = IsTransaction(value);
      if (operation->has_result) operation->value = operation->result = TransactionOf(*value);
      break;
    case Function::kAcquire:
    case Function::kRelease:
    case Function::kUse:
    case Function::kDelete:
      break;
    default:
      if (value != nullptr) CompareArguments(*value, *operation);
  }
  return true;
}

Value EventHistory::ArgumentOf(Function function, const Edn& value) {
  if (function == Function::kTransfer) return TransferOf(value);
  return function == Function::kTransaction ? TransactionOf(value) : ToValue(value);
}

// As in Knossos, a completion supplies the argument that its invocation left open. An add without
// an amount adds 1, and may return the sum.
void EventHistory::CompareArguments(const Edn& completed, Operation& operation) {
  const Value argument = ArgumentOf(operation.function, completed);
  if (argument == kNil || argument == operation.value) return;
  if (operation.value == kNil && operation.function != Function::kAdd) {
    operation.value = argument;
  } else {
    AddCaveat("the :value of an :ok was ignored where it differs from that of the :invoke",
              operation.number);
  }
}

// As Jepsen expands it: an element each, taken at any time between its beginning and its end.
bool EventHistory::Drained(const Event& event, std::int64_t process) {
  Operation* operation = pairing_.Complete(process, Function::kDequeue, Outcome::kOk);
  if (operation == nullptr) return Says(pairing_.error());
  if (event.map != nullptr) missing_values_.Completed(*operation, *event.map);
  if (!TakeKey(event, *operation)) return false;
  const Edn* elements = Untupled(event.value);
  operation->drains = true;
  Operation drain = *operation;
  operation->outcome = Outcome::kFail;  // it stands for those that follow
  if (elements == nullptr) return true;
  for (const Edn& element : elements->items) {
    drain.has_result = true;
    drain.result = ToValue(element);
    history_.operations.push_back(drain);
  }
  return true;
}

bool EventHistory::TakeKey(const Event& event, Operation& operation) {
  const Edn* named = IsTuple(event.value) ? &event.value->items[0] : event.key;
  const Value key = named == nullptr ? kNil : ToValue(*named);
  if (key == kNil) return true;
  if (operation.key != kNil && operation.key != key) {
    return Says("the operation was invoked with another key on line " +
                std::to_string(operation.number));
  }
  operation.key = key;
  has_keys_ = true;
  return true;
}

Value EventHistory::ToValue(const Edn& datum) {
  switch (datum.kind) {
    case Edn::Kind::kNothing:
      return kNil;
    case Edn::Kind::kInteger:
      return history_.values.Number(datum.integer);
    case Edn::Kind::kText:
      return history_.values.Text(datum.text);
    case Edn::Kind::kKeyword:
    case Edn::Kind::kSymbol:
      return history_.values.Keyword(':' + datum.text);
    case Edn::Kind::kVector:
    case Edn::Kind::kMap:
      break;
  }
  std::vector<Value> items;
  const bool is_map = datum.kind == Edn::Kind::kMap;
  for (std::size_t i = 0; i < datum.items.size(); i += is_map ? 2 : 1) {
    const Value item = ToValue(datum.items[i]);
    items.push_back(is_map ? history_.values.List({item, ToValue(datum.items[i + 1])}) : item);
  }
  if (is_map) return history_.values.Map(std::move(items));
  return datum.is_set ? history_.values.Set(std::move(items)) : history_.values.List(items);
}

// [from to amount], or {:from .. :to .. :amount ..}.
Value EventHistory::TransferOf(const Edn& value) {
  const bool is_map = value.kind == Edn::Kind::kMap;
  if (!is_map && value.items.size() != 3) return ToValue(value);
  const Edn* from = is_map ? value.Find("from") : &value.items[0];
  const Edn* to = is_map ? value.Find("to") : &value.items[1];
  const Edn* amount = is_map ? value.Find("amount") : &value.items[2];
  if (from == nullptr || to == nullptr || amount == nullptr) return ToValue(value);
  return history_.values.List({AccountOf(*from), AccountOf(*to), ToValue(*amount)});
}

// Text, for that is what JSON's maps make of any key.
Value EventHistory::AccountOf(const Edn& name) {
  return history_.values.Text(name.kind == Edn::Kind::kInteger ? std::to_string(name.integer)
                                                               : name.text);
}

// [[:r 9 nil] [:w 8 1]]. What is a keyword in EDN is text in JSON.
Value EventHistory::TransactionOf(const Edn& value) {
  if (value.kind != Edn::Kind::kVector) return ToValue(value);
  std::vector<Value> parts;
  for (const Edn& part : value.items) {
    if (part.items.size() != 3 || !IsName(&part.items[0])) return ToValue(value);
    parts.push_back(history_.values.List({history_.values.Text(':' + part.items[0].text),
                                          ToValue(part.items[1]), ToValue(part.items[2])}));
  }
  return history_.values.List(parts);
}

Model EventHistory::Recognised() const {
  if (Saw(Function::kTransaction)) return Model::kMultiRegister;
  if (Saw(Function::kEnqueue) || Saw(Function::kDequeue)) return Model::kQueue;
  if (Saw(Function::kAppend) || (is_map_of_text_ && !AreNumbersByKey())) return Model::kKv;
  if (Saw(Function::kTransfer)) return Model::kBank;
  if (Saw(Function::kAcquire) || Saw(Function::kRelease)) return Model::kLock;
  if (SawOnlyReads()) return Model::kUnknown;
  if (!Saw(Function::kAdd)) return Model::kRegister;
  const bool reads_lists =
      std::any_of(history_.operations.begin(), history_.operations.end(), [&](const Operation& op) {
        return op.is_read() && history_.values.kind(op.result) == ValueTable::Kind::kList;
      });
  return reads_lists ? Model::kSet : Model::kCounter;
}

// Of gets and puts. Then an absent key is nil, not empty text.
bool EventHistory::AreNumbersByKey() const {
  const auto is_text = [&](Value value) {
    return history_.values.kind(value) == ValueTable::Kind::kText;
  };
  return is_map_of_text_ && !Saw(Function::kAppend) &&
         std::none_of(history_.operations.begin(), history_.operations.end(),
                      [&](const Operation& op) { return is_text(op.value) || is_text(op.result); });
}

// Text grows by text. Anything else is an element, unless a read returns text.
bool EventHistory::AppendsToLists() const {
  if (!Saw(Function::kAppend) || Saw(Function::kTransaction)) return false;
  bool has_text = false;
  for (const Operation& op : history_.operations) {
    const ValueTable::Kind kind = history_.values.kind(op.is_read() ? op.result : op.value);
    if (op.is_read() && kind == ValueTable::Kind::kList) return true;
    has_text = has_text || kind == ValueTable::Kind::kText;
  }
  return !has_text;
}

// Of one part each: only those know lists.
void EventHistory::MakeTransactions() {
  ValueTable& values = history_.values;
  for (Operation& op : history_.operations) {
    const bool is_read = op.is_read();
    if (!is_read && op.function != Function::kAppend) continue;
    const Value name = values.Text(is_read ? ":read" : ":append");
    op.function = Function::kTransaction;
    op.value = values.List({values.List({name, kNil, is_read ? op.result : op.value})});
  }
  Note(Function::kTransaction);
}

bool EventHistory::Finish(EventClock clock) {
  if (const auto problem = missing_values_.Find()) return Says(problem->message, problem->line);
  history_.format = Format::kEvents;
  history_.end = pairing_.now();
  OrderEvents(history_, fault_events_, clock);
  if (index_goes_back_ && history_.moments.empty()) {
    CountCaveat(history_.caveats, "an :index that contradicts the order of the lines was ignored");
  }
  history_.has_numbers = pairing_.shares_lines();
  if (history_.has_numbers) {
    for (std::uint64_t number = 0; Operation& op : history_.operations) op.number = ++number;
  }
  if (!FindKeys()) return false;
  const bool may_choose =
      options_.model == Model::kUnknown || options_.model == Model::kMultiRegister;
  if (may_choose && AppendsToLists()) MakeTransactions();
  history_.model = options_.model == Model::kUnknown ? Recognised() : options_.model;
  if (history_.model == Model::kBank) NameAccounts();
  if (history_.model == Model::kQueue) SeparateElements();
  for (Operation& op : history_.operations) {
    if (op.is_read()) op.value = kNil;
    if (op.function == Function::kCas && !history_.values.IsPair(op.value)) {
      return Says("expected [old new] as :value of :cas", op.number);
    }
    if (op.function == Function::kTransaction && op.outcome != Outcome::kFail &&
        !HasOnlyKnownSteps(history_.values, op.value)) {
      return Says("expected [:r key value], [:w key value] or [:append key value] as each step",
                  op.number);
    }
    if (has_keys_ && op.key == kNil && history_.model != Model::kBank) {
      CountCaveat(history_.caveats, "operations without a key were checked as a separate object",
                  Called(history_, op));
    }
  }
  SetInitial();
  return true;
}

// Whether a cas may have found nothing: then registers are absent at first, not 0.
bool EventHistory::SetsWhereNil() const {
  return std::any_of(history_.operations.begin(), history_.operations.end(),
                     [&](const Operation& op) {
                       return op.function == Function::kCas && op.outcome != Outcome::kFail &&
                              history_.values.item(op.value, 0) == kNil;
                     });
}

void EventHistory::SetInitial() {
  const bool is_map = history_.model == Model::kKv || AreNumbersByKey();
  history_.nil_reads_are_unknown = !is_map && !options_.nil_is_absent;
  if (history_.model == Model::kRegister && history_.nil_reads_are_unknown && !SetsWhereNil()) {
    history_.initial = history_.values.Number(0);
  }
  // Elle's registers start absent, and those in Knossos's examples at 0.
  const auto reads_nil = [&](const Operation& op) {
    return ReadsNilInTransaction(history_.values, op);
  };
  if (history_.model == Model::kMultiRegister && !options_.nil_is_absent &&
      std::ranges::none_of(history_.operations, reads_nil)) {
    history_.initial = history_.values.Number(0);
  }
  if (history_.model == Model::kKv) history_.initial = history_.values.Text("");
}

// Jepsen writes the operations on independent objects as [key value], without a tag. Returns false
// if only some operations have that form.
bool EventHistory::FindKeys() {
  const ValueTable& values = history_.values;
  const std::vector<Operation>& operations = history_.operations;
  if (has_keys_ || Saw(Function::kTransfer) || Saw(Function::kTransaction)) return true;
  const auto asks = [&](const Operation& op) { return AsksForKey(values, op); };
  if (Saw(Function::kAcquire)) {
    if (std::ranges::all_of(operations, asks)) TakeKeysFromValues();
    return true;
  }
  const auto misfit = std::ranges::find_if_not(
      operations, [&](const Operation& op) { return FitsKeyedForm(values, op); });
  if (misfit != operations.end()) {
    return std::ranges::none_of(operations,
                                [&](const Operation& op) { return ReturnsValue(op) && asks(op); }) ||
           Says("expected [key value] as :value, with the same key in the :invoke and the :ok",
                misfit->number);
  }
  const auto shows_key = [&](const Operation& op) {
    return ReturnsValue(op) || op.function == Function::kAdd || ComparesByKey(values, op);
  };
  if (std::ranges::any_of(operations, shows_key)) TakeKeysFromValues();
  return true;
}

void EventHistory::TakeKeysFromValues() {
  has_keys_ = true;
  ValueTable& values = history_.values;
  for (Operation& op : history_.operations) {
    op.key = values.item(op.value, 0);
    op.result = values.item(op.result, 1);
    op.value = values.item_count(op.value) == 3
                   ? values.List({values.item(op.value, 1), values.item(op.value, 2)})
                   : values.item(op.value, 1);
  }
}

// Where no order is promised, what happens to one element says nothing of the others, unless the
// queue was found empty.
void EventHistory::SeparateElements() {
  std::vector<Operation>& operations = history_.operations;
  const bool was_empty = std::any_of(operations.begin(), operations.end(), [](const auto& op) {
    return op.function == Function::kDequeue && op.ok() && op.result == kNil;
  });
  if (was_empty || has_keys_) return;
  for (Operation& op : operations) {
    op.key = op.function == Function::kDequeue ? op.result : op.value;
  }
}

// Accounts are text, as JSON's are; a vector of balances numbers them.
void EventHistory::NameAccounts() {
  ValueTable& values = history_.values;
  for (Operation& op : history_.operations) {
    if (!op.is_read() || values.kind(op.result) != ValueTable::Kind::kList) continue;
    std::vector<Value> balances = values.items(op.result);
    for (std::size_t i = 0; i < balances.size(); ++i) {
      const bool is_pair = values.item_count(balances[i]) == 2;
      Value account =
          is_pair ? values.item(balances[i], 0) : values.Number(static_cast<std::int64_t>(i));
      account = values.Text(values.kind(account) == ValueTable::Kind::kNumber
                                ? std::to_string(values.number(account))
                                : std::string(WithoutColon(values.text(account))));
      balances[i] = values.List({account, is_pair ? values.item(balances[i], 1) : balances[i]});
    }
    op.result = values.List(balances);
  }
}

}  // namespace quorate::check
