// The hand-written encoder and decoder of a watcher's page, compared with the generated code.
#include "storage/state/watch/encoded_page.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <random>
#include <string>

#include "client/call/watch_state.h"
#include "client/net/page_codec.h"
#include "client/proto/wire.pb.h"

namespace quorate::storage::encoded_page_test {
namespace {

using Values = EncodedPage::Values;

// Changes with numbers and lengths on both sides of each size of a varint.
class RandomChanges {
 public:
  void Append(Values values) {
    const std::string key = Text();
    const std::string value = Text();
    const std::string previous = Text();
    KeyChange change{Number(), key, std::nullopt, std::nullopt, Meta(), Meta()};
    if (random_() % 4 != 0) change.value = value;
    if (random_() % 4 != 0) change.previous = previous;
    page.Append(change, values);
    wire::WatchPage::Change& out = *expected.add_changes();
    out.set_key(key);
    out.set_index(change.index);
    out.set_previous_only(values == Values::kPrevious);
    if (values != Values::kPrevious) {
      out.set_deleted(!change.value);
      if (change.value) out.set_value(value);
      if (change.record) Fill(*change.record, *out.mutable_record());
    }
    if (values == Values::kCurrent) return;
    if (change.previous) out.set_previous(previous);
    if (change.previous_record) Fill(*change.previous_record, *out.mutable_previous_record());
  }

  EncodedPage page;
  wire::WatchPage expected;

 private:
  static void Fill(const RecordMeta& meta, wire::RecordMeta& out) {
    out.set_mod_index(meta.mod_index);
    out.set_create_index(meta.create_index);
    out.set_version(meta.version);
    out.set_lease(meta.lease);
  }
  std::uint64_t Number() {
    const std::uint64_t power = std::uint64_t{1} << random_() % 10 * 7;
    return power - random_() % 3;  // 1 - 2 is the largest number
  }
  std::string Text() {
    const std::size_t size = random_() % 20 == 0 ? 16'300 + random_() % 100 : random_() % 150;
    std::string text(random_() % 5 == 0 ? 0 : size, static_cast<char>(random_()));
    return text;
  }
  std::optional<RecordMeta> Meta() {
    if (random_() % 4 == 0) return std::nullopt;
    return RecordMeta{Number(), Number(), Number(), Number()};
  }

  std::mt19937_64 random_{1};
};

void ExpectMeta(const std::optional<quorate::RecordMeta>& got, bool present,
                const wire::RecordMeta& sent) {
  const quorate::RecordMeta meta{sent.mod_index(), sent.create_index(), sent.version(),
                                 sent.lease()};
  EXPECT_EQ(got, present ? std::optional(meta) : std::nullopt);
}

bool Decodes(const std::string& body) {
  internal::WatchReply reply;
  return internal::DecodeWatchPage(body, reply);
}

TEST(EncodedPage, HasTheGeneratedEncoding) {
  RandomChanges changes;
  for (int i = 0; i < 900; ++i) changes.Append(static_cast<Values>(i % 3));
  const EncodedPage::Size size = changes.page.size();
  const std::string expected = changes.expected.SerializeAsString();
  EXPECT_TRUE(changes.page.view() == expected);
  EXPECT_EQ(changes.page.first_index(), changes.expected.changes(0).index());
  changes.Append(Values::kBoth);
  changes.page.Truncate(size);
  EXPECT_EQ(changes.page.size().changes, 900U);
  EXPECT_TRUE(std::move(changes.page).Release().substr(EncodedPage::kHeadroom) == expected);
  EXPECT_EQ(EncodedPage().Release().size(), EncodedPage::kHeadroom);
}

TEST(DecodeWatchPage, ReadsTheGeneratedEncodingAndSkipsUnknownFields) {
  RandomChanges changes;
  for (int i = 0; i < 300; ++i) changes.Append(i % 2 == 0 ? Values::kBoth : Values::kCurrent);
  changes.Append(Values::kPrevious);
  wire::WatchPage& sent = changes.expected;
  sent.mutable_next()->set_index(7);
  sent.set_partial(true);
  sent.set_position(300);
  internal::WatchReply reply;
  // Field 15 as a varint, as bytes, and with 32 and 64 bits.
  ASSERT_TRUE(internal::DecodeWatchPage(
      sent.SerializeAsString() + "\x78\x01\x7a\x02__\x7d____\x79________", reply));
  EXPECT_TRUE(reply.partial && reply.position == 300 && reply.page.next.index == 7);
  ASSERT_EQ(reply.page.changes.size(), 300U);
  reply.page.changes.push_back(reply.previous_only.value_or(quorate::KeyChange()));
  auto got = reply.page.changes.begin();
  for (const wire::WatchPage::Change& one : sent.changes()) {
    EXPECT_TRUE(got->key == one.key() && got->value == one.value());
    EXPECT_TRUE(got->revision == one.index() && got->deleted == one.deleted());
    EXPECT_EQ(got->previous, one.has_previous() ? std::optional(one.previous()) : std::nullopt);
    ExpectMeta(got->record, one.has_record(), one.record());
    ExpectMeta(got->previous_record, one.has_previous_record(), one.previous_record());
    ++got;
  }
}

TEST(DecodeWatchPage, RejectsMalformedPages) {
  RandomChanges changes;
  for (int i = 0; i < 3; ++i) changes.Append(Values::kBoth);
  wire::WatchPage& page = changes.expected;
  page.mutable_next()->set_index(7);
  const std::string body = page.SerializeAsString();
  EXPECT_TRUE(Decodes(body));
  for (std::size_t size = 0; size < body.size(); ++size) {
    ASSERT_FALSE(Decodes(body.substr(0, size))) << size;
  }
  page.mutable_changes(2)->set_previous_only(true);
  EXPECT_FALSE(Decodes(page.SerializeAsString())) << "half a change in a complete page";
  page.set_partial(true);
  EXPECT_TRUE(Decodes(page.SerializeAsString()));
  page.add_changes();
  EXPECT_FALSE(Decodes(page.SerializeAsString())) << "a change after half a change";
  page.clear_changes();
  EXPECT_FALSE(Decodes(page.SerializeAsString())) << "an empty part";
}

}  // namespace
}  // namespace quorate::storage::encoded_page_test
