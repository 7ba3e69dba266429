// These functions are not inline, because every file that includes client.h would then instantiate
// their vectors and variants.
#include <memory>
#include <utility>

#include "quorate/range_transaction.h"
#include "quorate/write.h"

namespace quorate {

Compare Compare::Revision(StringArg key, Relation relation, std::uint64_t revision) {
  return {std::move(key), relation, revision};
}

Compare Compare::Value(StringArg key, Relation relation, StringArg value) {
  return {std::move(key), relation, std::string(std::move(value))};
}

Compare Compare::Number(StringArg key, Relation relation, std::int64_t number) {
  return {std::move(key), relation, Integer{number}};
}

Transaction& Transaction::When(Compare compare) {
  when.push_back(std::move(compare));
  return *this;
}

Transaction& Transaction::Then(Change change) {
  then.push_back(std::move(change));
  return *this;
}

Transaction& Transaction::Otherwise(Change change) {
  otherwise.push_back(std::move(change));
  return *this;
}

RangeTransaction& RangeTransaction::When(RangeCompare compare) {
  when.push_back(std::move(compare));
  return *this;
}

// If these two are inlined, GCC may wrongly warn that the moved variant may be uninitialized.
[[gnu::noinline]] RangeTransaction& RangeTransaction::Then(RangeOperation step) {
  then.push_back(std::move(step));
  return *this;
}

[[gnu::noinline]] RangeTransaction& RangeTransaction::Otherwise(RangeOperation step) {
  otherwise.push_back(std::move(step));
  return *this;
}

NestedTransaction::NestedTransaction(RangeTransaction transaction)
    : transaction_(std::make_shared<const RangeTransaction>(std::move(transaction))) {}

}  // namespace quorate
