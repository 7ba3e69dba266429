// The parts of range transactions that need no state: the shape rules and the selector.
#include "storage/state/ranges/range_shape.h"

#include <algorithm>
#include <random>

#include "client/proto/duplicate_keys.h"
#include "storage/state/commands/read_keys.h"
#include "storage/state/ranges/range_selector.h"
#include "tests/unit/state/range_command_test.h"

namespace quorate::storage::range_commands::range_shape_test {
namespace {

std::optional<wire::Code> CodeOf(const wire::Command& command) {
  const Validation<ShapeError> valid = ValidateShape(command.range_transaction());
  return valid ? std::nullopt : std::optional(valid.error().code);
}

TEST(RangeShapeTest, LimitsTheEncodedSize) {
  wire::Command command = Do({PutOp("k", std::string(wire::kMaxValueBytes, 'v'))});
  std::string& value =
      *command.mutable_range_transaction()->mutable_then(0)->mutable_put()->mutable_value();
  value.append(wire::kMaxRangeTransactionBytes - command.range_transaction().ByteSizeLong(), 'v');
  EXPECT_EQ(CodeOf(command), std::nullopt);
  value += 'v';
  const Validation<ShapeError> valid = ValidateShape(command.range_transaction());
  ASSERT_FALSE(valid);
  EXPECT_EQ(valid.error().code, wire::TOO_LARGE);
  EXPECT_EQ(valid.error().size, valid.error().limit + 1);
}

TEST(RangeShapeTest, LimitsThePartsOfAllLevelsTogether) {
  const Operations reads(wire::kMaxRangeTransactionParts - 2, ReadOp(Key("k")));
  wire::Command command = If({CountIs(Key("k"), 0)}, {}, {Nested(Do(reads))});
  EXPECT_EQ(CodeOf(command), std::nullopt);
  *command.mutable_range_transaction()->add_then() = reads[0];
  EXPECT_EQ(CodeOf(command), wire::TOO_LARGE);
}

TEST(RangeShapeTest, LimitsTheDepth) {
  wire::Command command = Do({});
  for (std::size_t i = 1; i < wire::kMaxRangeTransactionDepth; ++i) command = Do({Nested(command)});
  EXPECT_EQ(CodeOf(command), std::nullopt);
  EXPECT_EQ(CodeOf(If({}, {}, {Nested(command)})), wire::TOO_LARGE);
}

TEST(RangeShapeTest, LimitsKeysAndBounds) {
  const std::string longest(wire::kMaxKeyBytes, 'k');
  EXPECT_EQ(CodeOf(Do({PutOp(longest), ReadOp(Between(longest, longest + '\0'))})), std::nullopt);
  EXPECT_EQ(CodeOf(Do({PutOp(longest + 'k')})), wire::TOO_LARGE);
  EXPECT_EQ(CodeOf(Do({DeleteOp(Between("", longest + "kk"))})), wire::TOO_LARGE);
  EXPECT_EQ(CodeOf(Do({PutOp("")})), wire::INVALID);
  EXPECT_EQ(CodeOf(If({CountIs(Key(""), 0)})), wire::INVALID);
  EXPECT_EQ(CodeOf(Do({ReadOp(Between("", "")), ReadOp(Between("b", "a"))})), std::nullopt);
}

TEST(RangeShapeTest, RejectsContradictoryAndUnknownOptions) {
  Operations invalid(6, PutOp("k", "v", 7));
  invalid[0].mutable_put()->set_keep_value(true);
  invalid[1].mutable_put()->set_keep_lease(true);
  invalid[2].mutable_put()->set_ttl_us(kSecond);
  invalid[3] = invalid[4] = PutOp("k");
  invalid[3].mutable_put()->set_ttl_us(wire::kMinKeyTtlUs - 1);
  invalid[4].mutable_put()->set_ttl_us(wire::kMaxKeyTtlUs + 1);
  invalid[5] = ReadOp(Key("k"));
  invalid[5].mutable_read()->set_sort_by(static_cast<wire::RangeRead::SortBy>(9));
  for (const auto& operation : invalid) EXPECT_EQ(CodeOf(If({}, {}, {operation})), wire::INVALID);
  EXPECT_EQ(CodeOf(Do(Operations(1))), wire::UNSUPPORTED);

  std::vector<wire::RangeCompare> compares(3, Unchanged(Key("k"), 1));
  compares[0].set_relation(wire::Compare::NOT_EQUAL);
  compares[1].set_relation(static_cast<wire::Compare::Relation>(9));
  compares[2].clear_target();
  for (const auto& compare : compares) EXPECT_EQ(CodeOf(If({compare})), wire::INVALID);
}

TEST(RangeShapeTest, ABlindTransactionHasOnlyBarePuts) {
  Operations options(7, PutOp("k"));
  options[0].mutable_put()->set_return_previous(true);
  options[1].mutable_put()->set_lease(1);
  options[2].mutable_put()->set_keep_value(true);
  options[3].mutable_put()->set_keep_lease(true);
  options[4].mutable_put()->set_keep_expiry(true);
  options[5].mutable_put()->set_attach(true);
  options[6].mutable_put()->set_update(wire::RangePut::APPEND);
  options.insert(options.end(), {DeleteOp(Key("k")), ReadOp(Key("k")), Nested(Do({PutOp("k")}))});
  for (const auto& operation : options) EXPECT_EQ(CodeOf(Blind({operation})), wire::INVALID);
  for (wire::Command command : {If({CountIs(Key("k"), 0)}), If({}, {}, {PutOp("k")})}) {
    command.mutable_range_transaction()->set_blind(true);
    EXPECT_EQ(CodeOf(command), wire::INVALID);
  }
  EXPECT_EQ(CodeOf(Do({Nested(Blind({PutOp("k")}))})), wire::INVALID);
  wire::RangeOperation expiring = PutOp("k");
  expiring.mutable_put()->set_ttl_us(kSecond);
  EXPECT_EQ(CodeOf(Blind({PutOp("k"), expiring})), std::nullopt);
}

wire::Command RandomWrites(std::mt19937& random, int depth) {
  const auto key = [&] { return std::string(1, static_cast<char>('a' + random() % 12)); };
  const auto branch = [&] {
    Operations operations(random() % 4);
    for (wire::RangeOperation& operation : operations) {
      const auto kind = random() % (depth > 0 ? 10 : 7);
      operation = kind < 5    ? PutOp(key())
                  : kind == 5 ? DeleteOp(Key(key()))
                  : kind == 6 ? DeleteOp(Between(key(), random() % 8 == 0 ? "" : key()))
                              : Nested(RandomWrites(random, depth - 1));
    }
    return operations;
  };
  return If({}, branch(), branch());
}

// Compares every write of a branch with those of all earlier operations.
bool HasDuplicates(const wire::RangeTransaction& transaction, Operations& writes) {
  const auto hits = [](const wire::RangeOperation& put, const wire::RangeOperation& other) {
    return put.has_put() &&
           Contains(other.has_put() ? Key(other.put().key()) : other.delete_().range(),
                    put.put().key());
  };
  for (const auto* branch : {&transaction.then(), &transaction.otherwise()}) {
    Operations earlier;
    for (const wire::RangeOperation& operation : *branch) {
      Operations own;
      if (!operation.has_transaction()) own.push_back(operation);
      if (HasDuplicates(operation.transaction(), own)) return true;
      for (const wire::RangeOperation& a : own) {
        const auto conflicts = [&](const auto& b) { return hits(a, b) || hits(b, a); };
        if (std::any_of(earlier.begin(), earlier.end(), conflicts)) return true;
      }
      earlier.insert(earlier.end(), own.begin(), own.end());
    }
    writes.insert(writes.end(), earlier.begin(), earlier.end());
  }
  return false;
}

TEST(RangeShapeTest, FindsTheSameDuplicatesAsAPairwiseSearch) {
  std::mt19937 random(1);
  int rejected = 0;
  for (int round = 0; round < 1'000; ++round) {
    const wire::Command command = RandomWrites(random, 2);
    Operations writes;
    const bool duplicates = HasDuplicates(command.range_transaction(), writes);
    ASSERT_EQ(wire::HasDuplicateKey(command.range_transaction()), duplicates) << "round " << round;
    rejected += duplicates ? 1 : 0;
  }
  EXPECT_GT(rejected, 100);
  EXPECT_LT(rejected, 900);
}

// Returns the selected keys, followed by "+" if there are more.
std::string Selected(const wire::RangeRead& read) {
  RangeSelector selector(read);
  selector.Add("c", {.mod_index = 7, .create_index = 3, .version = 2}, ValueView("\xff"));
  selector.Add("a", {.mod_index = 9, .create_index = 2, .version = 2}, ValueView("y"));
  selector.Add("d", {.mod_index = 4, .create_index = 4, .version = 1}, ValueView("y"));
  selector.Add("b", {.mod_index = 8, .create_index = 1, .version = 3}, ValueView("x"));
  const RangeSelection selection = std::move(selector).Finish();
  EXPECT_EQ(selection.count, 4);
  std::string keys;
  for (const RangeSelection::Item& item : selection.items) {
    keys += item.key;
    EXPECT_EQ(item.record.value.empty(), read.keys_only());
  }
  return selection.more ? keys + "+" : keys;
}

TEST(RangeSelectorTest, SortsBeforeTheLimitAndBreaksTiesByAscendingKey) {
  const std::vector<std::pair<std::string, std::string>> orders = {
      {"abcd", "dcba"}, {"dacb", "bacd"}, {"bacd", "dcab"}, {"dcba", "abcd"}, {"badc", "cadb"}};
  wire::RangeRead read;
  for (std::size_t field = 0; field < orders.size(); ++field) {
    read.set_sort_by(static_cast<wire::RangeRead::SortBy>(field));
    for (std::size_t limit = 0; limit <= 5; ++limit) {
      read.set_limit(limit);
      read.set_keys_only(limit % 2 == 0);
      const auto cut = [&](const std::string& all) {
        return limit == 0 || limit >= all.size() ? all : all.substr(0, limit) + "+";
      };
      read.set_descending(false);
      EXPECT_EQ(Selected(read), cut(orders[field].first));
      read.set_descending(true);
      EXPECT_EQ(Selected(read), cut(orders[field].second));
    }
  }
}

TEST(RangeSelectorTest, FiltersInclusivelyBeforeTheLimit) {
  wire::RangeRead read;
  read.set_limit(2);
  read.set_min_mod_index(7);
  EXPECT_EQ(Selected(read), "ab+");
  read.set_max_mod_index(8);
  EXPECT_EQ(Selected(read), "bc");
  read.set_min_create_index(3);
  read.set_max_create_index(3);
  EXPECT_EQ(Selected(read), "c");
  read.set_count_only(true);
  EXPECT_EQ(Selected(read), "");
}

using Views = std::vector<std::string_view>;

TEST(RangeReadKeysTest, ListsSingleKeysAndPutsThatHaveHistory) {
  const HistoryStatus history{.enabled = true, .prefix = "h"};
  const auto expect_keys = [&](const wire::Command& command, const Views& expected) {
    std::vector<ReadKey> listed;
    EXPECT_TRUE(ListReadKeys(command, history, listed));
    EXPECT_TRUE(std::ranges::equal(listed, expected, {}, &ReadKey::key));
    const std::string encoded = InSession(1, 1, command).SerializeAsString();
    Views guessed;
    GuessReadKeys(encoded, history, guessed);
    EXPECT_EQ(guessed, expected);
  };
  expect_keys(If({CountIs(Key("a"), 0)}, {PutOp("b"), DeleteOp(Key("c"))}, {ReadOp(Key("d"))}),
              {"a", "b", "c", "d"});
  expect_keys(PutCommand("h1", "v"), {"h1"});
  expect_keys(PutCommand("other", "v"), {});
  expect_keys(Blind({PutOp("a"), PutOp("h1"), PutOp("z")}), {"h1"});
}

TEST(RangeReadKeysTest, RangesLeasesAndThePastCannotBeListed) {
  wire::Command leased = PutCommand("k", "v");
  leased.mutable_put()->set_lease(1);
  for (const wire::Command& command :
       {leased, Do({PutOp("k", "v", 1)}), Do({Nested(Do({DeleteOp(Under("k"))}))}),
        Do({ReadOp(Key("k"), 1)}), If({Unchanged(Key("k"), 1)}), GrantCommand(1)}) {
    std::vector<ReadKey> keys;
    EXPECT_FALSE(ListReadKeys(command, {}, keys));
  }
}

}  // namespace
}  // namespace quorate::storage::range_commands::range_shape_test
