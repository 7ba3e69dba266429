// Compares the count of parts on both ports with what Protobuf's own parser builds.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <random>
#include <string>

#include "client/proto/field_tags.h"
#include "client/proto/wire.pb.h"
#include "src/etcd_api/call_plan.h"
#include "src/etcd_api/proto/etcd.pb.h"
#include "src/etcd_api/rpc/request_parts.h"
#include "src/server/protocol/known_fields.h"

namespace quorate::etcd_api::part_count_test {

constexpr std::uint64_t kSeeds = 20'000;
constexpr std::uint64_t kLongTagBit = std::uint64_t{1} << 32;
const std::string kEmptyGroup = "\x7b\x7c";

std::string Varint(std::uint64_t number, std::size_t min_bytes = 1) {
  std::string bytes;
  for (; number >= 0x80 || bytes.size() + 1 < min_bytes; number >>= 7) {
    bytes += static_cast<char>(number | 0x80);
  }
  return bytes + static_cast<char>(number);
}

std::string Field(std::uint64_t number, const std::string& contents, std::uint64_t tag_bits = 0) {
  return Varint(wire::BytesTag(number) | tag_bits) + Varint(contents.size()) + contents;
}

std::string Repeat(const std::string& text, std::size_t times) {
  std::string repeated;
  for (std::size_t i = 0; i < times; ++i) repeated += text;
  return repeated;
}

// Encodes a random transaction. Both ports number its lists and its operations alike.
class Generator {
 public:
  explicit Generator(std::uint64_t seed) : random_(seed) {
    encoded = Transaction(/*depth=*/3);
    if (!encoded.empty() && OneIn(4)) Damage();
  }

  std::string encoded;
  bool is_regular = true;  // false after a group, a long tag or damage
  bool has_unknown_fields = false;
  bool replaces_parts = false;

 private:
  std::uint64_t Below(std::uint64_t limit) { return random_() % limit; }
  bool OneIn(std::uint64_t cases) { return Below(cases) == 0; }

  std::string Transaction(int depth) {
    std::string parts;
    for (std::uint64_t left = Below(6); left > 0; --left) {
      const std::uint64_t list = 1 + Below(3);
      parts += Noise();
      parts += OddField(list, list == 1 ? Noise() : Operation(depth));
    }
    return parts;
  }

  std::string Operation(int depth) {
    std::string operation = Noise();
    const bool nests = depth > 0 && OneIn(2);
    const std::uint64_t kind = nests ? 4 : 1 + Below(3);
    operation += OddField(kind, nests ? Transaction(depth - 1) : Noise());
    if (!OneIn(20)) return operation;
    replaces_parts = true;
    return operation + Operation(depth);
  }

  // A tag and a length may be padded to five bytes.
  std::string OddField(std::uint64_t number, const std::string& contents) {
    if (OneIn(40)) {
      is_regular = false;
      return Field(number, contents, kLongTagBit << Below(4));
    }
    const std::string tag = Varint(wire::BytesTag(number), OneIn(8) ? 1 + Below(5) : 1);
    return tag + Varint(contents.size(), OneIn(8) ? 1 + Below(5) : 1) + contents;
  }

  std::string Noise() {
    const std::uint64_t kind = Below(100);
    if (kind >= 5) return "";
    has_unknown_fields = true;
    if (kind == 0) return Varint(wire::VarintTag(1'000)) + Varint(random_());
    if (kind == 1) return Varint(wire::Fixed64Tag(1)) + "12345678";  // a list's number
    if (kind == 2) return Field(1'000, Field(1, ""));
    is_regular = false;
    return kind == 3 ? kEmptyGroup : '\x7b' + Field(1, "") + '\x7c';
  }

  void Damage() {
    is_regular = false;
    const std::size_t at = Below(encoded.size());
    if (OneIn(4)) return encoded.resize(at);
    const std::size_t replaced = Below(2);
    encoded.replace(at, replaced, 1, static_cast<char>(random_()));
  }

  std::mt19937_64 random_;
};

std::size_t BuiltParts(const pb::TxnRequest& txn) {
  auto parts = static_cast<std::size_t>(txn.compare_size());
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    for (const auto& operation : *branch) parts += 1 + BuiltParts(operation.request_txn());
  }
  return parts;
}

std::size_t BuiltParts(const wire::RangeTransaction& transaction) {
  auto parts = static_cast<std::size_t>(transaction.compare_size());
  for (const auto* branch : {&transaction.then(), &transaction.otherwise()}) {
    for (const auto& operation : *branch) parts += 1 + BuiltParts(operation.transaction());
  }
  return parts;
}

// A parser that fails has still built the parts before the error.
void ExpectBound(const Generator& input, std::size_t counted, bool parsed, std::size_t built) {
  EXPECT_LE(built, counted);
  if (!input.is_regular) return;
  EXPECT_TRUE(parsed);
  EXPECT_TRUE(input.replaces_parts || built == counted) << built << " of " << counted;
}

TEST(PartCount, TheEtcdPortCountsOrRejectsWhatTheParserBuilds) {
  std::size_t rejected_but_parsed = 0;
  for (std::uint64_t seed = 0; seed < kSeeds && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    const Generator input(seed);
    pb::TxnRequest txn;
    const bool parsed = txn.ParseFromString(input.encoded);
    if (const auto parts = CountParts("Txn", input.encoded)) {
      ExpectBound(input, *parts, parsed, BuiltParts(txn));
    } else {
      EXPECT_FALSE(input.is_regular);
      rejected_but_parsed += parsed ? 1 : 0;
    }
  }
  EXPECT_GT(rejected_but_parsed, kSeeds / 20);
}

TEST(PartCount, TheNativePortCountsOrRejectsWhatTheParserBuilds) {
  for (std::uint64_t seed = 0; seed < kSeeds && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    const Generator input(seed);
    const std::string encoded = Field(wire::Command::kRangeTransactionFieldNumber, input.encoded);
    wire::Command command;
    const bool parsed = command.ParseFromString(encoded);
    const wire::FieldCounts counted = server::CountCommandFields(encoded);
    if (counted.unknown || counted.malformed) {
      EXPECT_TRUE(!input.is_regular || input.has_unknown_fields);
    } else {
      EXPECT_TRUE(!input.is_regular || !input.has_unknown_fields);
      ExpectBound(input, counted.list_items, parsed, BuiltParts(command.range_transaction()));
    }
  }
}

TEST(PartCount, NoEncodingHidesThePartsOfATxn) {
  const auto is_planned = [](const std::string& txn) {
    return PlanRequest("/etcdserverpb.KV/Txn", txn).has_value();
  };
  const std::string most = Repeat(Field(1, ""), 4'096);
  const std::string many = most + Field(1, "");
  EXPECT_TRUE(is_planned(most + Field(1'000, "of a later release")));
  EXPECT_FALSE(is_planned(many));
  EXPECT_FALSE(is_planned(kEmptyGroup + many));
  EXPECT_FALSE(is_planned(Field(2, kEmptyGroup + Field(4, many))));
  EXPECT_FALSE(is_planned(Field(2, Field(4, many, kLongTagBit))));
  EXPECT_FALSE(is_planned(Field(2, Repeat(Field(1, "") + Field(2, ""), 100'000))));
}

TEST(PartCount, NoEncodingHidesARangeFromItsLane) {
  EXPECT_FALSE(PlanRequest("/etcdserverpb.KV/Range", kEmptyGroup + Field(2, "z")));
  EXPECT_FALSE(PlanRequest("/etcdserverpb.KV/Range", Field(2, "z", kLongTagBit)));
}

TEST(PartCount, CountsThePackedFiltersOfAWatch) {
  EXPECT_EQ(CountParts("Watch", Field(1, Field(5, "\1\1"))).value(), 2U);
  EXPECT_FALSE(CountParts("Watch", Field(1, Field(5, std::string(1 << 20, '\1')))));
}

}  // namespace quorate::etcd_api::part_count_test
