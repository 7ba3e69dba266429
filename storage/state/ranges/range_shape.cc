#include "storage/state/ranges/range_shape.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include "client/proto/limits.h"
#include "storage/state/ranges/command_parts.h"

namespace quorate::storage {
namespace {

using ShapeCheck = Validation<ShapeError>;

// The bound just after the longest key has one more byte.
constexpr std::size_t kMaxRangeBoundBytes = wire::kMaxKeyBytes + 1;

ShapeCheck Misshapen(std::string message, wire::Code code = wire::INVALID) {
  return std::unexpected(ShapeError{code, std::move(message)});
}

ShapeCheck ValidateAmount(std::string_view what, std::size_t size, std::string_view unit,
                          std::size_t limit) {
  if (size <= limit) return {};
  std::string message = "the " + std::string(what) + " has " + std::to_string(size) + " " +
                        std::string(unit) + "; the limit is " + std::to_string(limit);
  return std::unexpected(ShapeError{wire::TOO_LARGE, std::move(message), size, limit});
}

ShapeCheck ValidateSingleKey(std::string_view key) {
  if (!key.empty()) return ValidateAmount("key", key.size(), "bytes", wire::kMaxKeyBytes);
  return Misshapen("the key is empty, but a key must have 1 to " +
                   std::to_string(wire::kMaxKeyBytes) + " bytes");
}

ShapeCheck ValidatePart(const wire::KeyRange& range) {
  if (!range.has_last()) return ValidateSingleKey(range.first());
  return ValidateAmount("bound of a range", std::max(range.first().size(), range.last().size()),
                        "bytes", kMaxRangeBoundBytes);
}

ShapeCheck ValidatePart(const wire::RangeCompare& compare) {
  if (!wire::Compare::Relation_IsValid(compare.relation())) {
    return Misshapen("unknown comparison relation " + std::to_string(compare.relation()));
  }
  if (compare.target_case() == wire::RangeCompare::TARGET_NOT_SET) {
    return Misshapen("a comparison requires a target, such as a mod_index or a value");
  }
  if (compare.target_case() == wire::RangeCompare::kUnchangedSince &&
      compare.relation() != wire::Compare::EQUAL) {
    return Misshapen("unchanged_since requires the relation EQUAL");
  }
  return ValidatePart(compare.range());
}

ShapeCheck ValidateUpdate(const wire::RangePut& put) {
  const wire::RangePut::Update update = put.update();
  if (!wire::RangePut::Update_IsValid(update)) {
    return Misshapen("unknown update " + std::to_string(update), wire::UNSUPPORTED);
  }
  if (put.by() != 0 && update != wire::RangePut::INCREMENT) {
    return Misshapen("only an increment takes `by`");
  }
  if (update == wire::RangePut::NONE) return {};
  if (!put.value().empty() && update != wire::RangePut::APPEND) {
    return Misshapen("an increment or a touch takes no value");
  }
  if (put.ttl_us() != 0 && update != wire::RangePut::TOUCH) {
    return Misshapen("an increment or an append keeps the key's TTL: add a touch to change it");
  }
  if (put.lease() != 0 || put.attach() || put.keep_value() || put.keep_lease() ||
      put.keep_expiry()) {
    return Misshapen("the only option of an increment, an append or a touch is return_previous");
  }
  return {};
}

ShapeCheck ValidatePart(const wire::RangePut& put) {
  if (ShapeCheck valid = ValidateUpdate(put); !valid) return valid;
  const bool sets_lease = put.lease() != 0 || put.keep_lease();
  if (put.keep_expiry() && (sets_lease || put.ttl_us() != 0 || put.attach())) {
    return Misshapen("a put cannot both keep the key's expiry and set a TTL, a lease or a session");
  }
  if (put.attach() && sets_lease) {
    return Misshapen("a put cannot attach a key to both a session and a lease");
  }
  if (put.keep_value() && !put.value().empty()) {
    return Misshapen("a put cannot both keep the current value and have a new one");
  }
  if (put.keep_lease() && put.lease() != 0) {
    return Misshapen("a put cannot both keep the current lease and have a new one");
  }
  if (put.ttl_us() != 0 && sets_lease) {
    return Misshapen("a put cannot have both a lease and a TTL");
  }
  if (put.ttl_us() != 0 &&
      (put.ttl_us() < wire::kMinKeyTtlUs || put.ttl_us() > wire::kMaxKeyTtlUs)) {
    return Misshapen("ttl_us is " + std::to_string(put.ttl_us()) + ", but a key's TTL must be " +
                     std::to_string(wire::kMinKeyTtlUs) + " to " +
                     std::to_string(wire::kMaxKeyTtlUs) + " us, or 0 for no expiry");
  }
  return ValidateSingleKey(put.key());
}

ShapeCheck ValidatePart(const wire::RangeRead& read) {
  if (wire::RangeRead::SortBy_IsValid(read.sort_by())) return ValidatePart(read.range());
  return Misshapen("unknown sort order " + std::to_string(read.sort_by()));
}

struct ShapeSize {
  std::size_t parts = 0;
  std::size_t depth = 0;
};

ShapeSize MeasureShape(const wire::RangeTransaction& transaction) {
  ShapeSize size{.parts = static_cast<std::size_t>(transaction.compare_size())};
  for (const auto* branch : {&transaction.then(), &transaction.otherwise()}) {
    for (const wire::RangeOperation& operation : *branch) {
      ++size.parts;
      if (!operation.has_transaction()) continue;
      const ShapeSize nested = MeasureShape(operation.transaction());
      size.parts += nested.parts;
      size.depth = std::max(size.depth, nested.depth);
    }
  }
  ++size.depth;
  return size;
}

ShapeCheck ValidateNested(const wire::RangeTransaction& transaction);

ShapeCheck ValidateRangeOperation(const wire::RangeOperation& operation) {
  switch (operation.operation_case()) {
    case wire::RangeOperation::kPut:
      return ValidatePart(operation.put());
    case wire::RangeOperation::kDelete:
      return ValidatePart(operation.delete_().range());
    case wire::RangeOperation::kRead:
      return ValidatePart(operation.read());
    case wire::RangeOperation::kTransaction:
      if (operation.transaction().blind()) return Misshapen("a nested transaction cannot be blind");
      if (operation.transaction().max_deleted_bytes() != 0) {
        return Misshapen("a nested transaction cannot have max_deleted_bytes");
      }
      return ValidateNested(operation.transaction());
    case wire::RangeOperation::OPERATION_NOT_SET:
      break;
  }
  return Misshapen("the operation is empty, or its type is unknown to this version",
                   wire::UNSUPPORTED);
}

ShapeCheck ValidateNested(const wire::RangeTransaction& transaction) {
  for (const wire::RangeCompare& compare : transaction.compare()) {
    if (ShapeCheck valid = ValidatePart(compare); !valid) return valid;
  }
  for (const auto* branch : {&transaction.then(), &transaction.otherwise()}) {
    for (const wire::RangeOperation& operation : *branch) {
      if (ShapeCheck valid = ValidateRangeOperation(operation); !valid) return valid;
    }
  }
  return {};
}

bool MayBeBlind(const wire::RangeTransaction& transaction) {
  const auto is_bare_put = [](const wire::RangeOperation& operation) {
    const wire::RangePut& put = operation.put();
    return operation.has_put() && NeedsOnlyOldHead(put) && !put.attach() && !put.keep_lease() &&
           !put.keep_expiry();
  };
  return transaction.compare().empty() && transaction.otherwise().empty() &&
         std::all_of(transaction.then().begin(), transaction.then().end(), is_bare_put);
}

}  // namespace

bool Contains(const wire::KeyRange& range, std::string_view key) {
  if (!range.has_last()) return key == range.first();
  return key >= range.first() && (range.last().empty() || key < range.last());
}

bool NeedsRangeUpdates(const wire::RangeTransaction& transaction) {
  return AnyPart(transaction, [](const Part& part) {
    if (const wire::RangeCompare* compare = part.range_compare) {
      return compare->has_number() || compare->or_absent();
    }
    const wire::RangePut* put = part.range_put;
    return put != nullptr && (IsUpdate(*put) || put->keep_expiry() || put->attach());
  });
}

bool ComparesDigest(const wire::RangeTransaction& transaction) {
  return AnyPart(transaction, [](const Part& part) {
    return part.range_compare != nullptr && part.range_compare->has_digest();
  });
}

bool NamesFewKeys(const wire::RangeTransaction& transaction) {
  std::size_t parts = 0;
  return !AnyPart(transaction, [&parts](const Part& part) {
    return ++parts > wire::kMaxTransactionParts || part.last || part.as_of;
  });
}

std::size_t CountAttachingPuts(const wire::RangeTransaction& transaction) {
  std::size_t count = 0;
  ForEachPart(transaction, [&count](const Part& part) {
    if (part.attaches) ++count;
  });
  return count;
}

Validation<ShapeError> ValidateShape(const wire::RangeTransaction& transaction) {
  const ShapeSize size = MeasureShape(transaction);
  for (const ShapeCheck& valid :
       {ValidateAmount("transaction", transaction.ByteSizeLong(), "bytes",
                       wire::kMaxRangeTransactionBytes),
        ValidateAmount("transaction", size.parts, "comparisons and operations",
                       wire::kMaxRangeTransactionParts),
        ValidateAmount("transaction", size.depth, "levels", wire::kMaxRangeTransactionDepth)}) {
    if (!valid) return valid;
  }
  if (transaction.blind() && !MayBeBlind(transaction)) {
    return Misshapen("a blind transaction can have only puts, whose only option is ttl_us");
  }
  return ValidateNested(transaction);
}

}  // namespace quorate::storage
