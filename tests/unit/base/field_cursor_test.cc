// Reading the fields of well-formed and malformed Protobuf messages.
#include "client/proto/field_cursor.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace quorate::wire::field_cursor_test {
namespace {

// True if the cursor reads one field and then reports that it cannot read `rest`.
bool StopsAt(std::string_view rest) {
  const std::string message = std::string("\x08\x01").append(rest);
  FieldCursor field(message);
  return field.Next() && !field.Next() && !field.intact();
}

TEST(FieldCursor, AnEmptyMessageIsIntact) {
  FieldCursor field("");
  EXPECT_FALSE(field.Next());
  EXPECT_TRUE(field.intact());
}

TEST(FieldCursor, ReadsEveryWireType) {
  FieldCursor field("\x08\xac\x02\x8a\x01\x03xyz\x19stuvwxyz\x25wxyz");
  ASSERT_TRUE(field.Next());
  EXPECT_EQ(field.tag(), VarintTag(1));
  EXPECT_EQ(field.number(), 300U);
  ASSERT_TRUE(field.Next());
  EXPECT_EQ(field.tag(), BytesTag(17));
  EXPECT_EQ(field.number(), 3U);
  EXPECT_EQ(field.bytes(), "xyz");
  ASSERT_TRUE(field.Next());
  EXPECT_EQ(FieldNumberOf(field.tag()), 3U);
  EXPECT_EQ(WireTypeOf(field.tag()), WireType::kFixed64);
  EXPECT_EQ(field.bytes(), "stuvwxyz");
  ASSERT_TRUE(field.Next());
  EXPECT_EQ(WireTypeOf(field.tag()), WireType::kFixed32);
  EXPECT_EQ(field.bytes(), "wxyz");
  EXPECT_FALSE(field.Next());
  EXPECT_TRUE(field.intact());
}

TEST(FieldCursor, StopsAtATruncatedField) {
  for (const std::string_view whole :
       {"\x08\xac\x02", "\x8a\x01\x03xyz", "\x19stuvwxyz", "\x25wxyz"}) {
    EXPECT_FALSE(StopsAt(whole));
    for (std::size_t size = 1; size < whole.size(); ++size) {
      EXPECT_TRUE(StopsAt(whole.substr(0, size))) << size << " of " << whole.size() << " bytes";
    }
  }
}

TEST(FieldCursor, StopsAtGroupsAndInvalidTags) {
  EXPECT_TRUE(StopsAt("\x0b\x0c")) << "an empty group";
  EXPECT_TRUE(StopsAt("\x0c")) << "the end of a group";
  EXPECT_TRUE(StopsAt("\x0e\x01")) << "wire type 6";
  EXPECT_TRUE(StopsAt("\x0f\x01")) << "wire type 7";
  EXPECT_TRUE(StopsAt("\x02\x01x")) << "field number 0";
}

TEST(FieldCursor, AVarintHasAtMostTenBytes) {
  const std::string largest = std::string(9, '\xff') + '\x01';
  const std::string message = '\x08' + largest;
  FieldCursor field(message);
  ASSERT_TRUE(field.Next());
  EXPECT_EQ(field.number(), ~std::uint64_t{0});
  EXPECT_TRUE(StopsAt("\x08\xff" + largest)) << "a value";
  EXPECT_TRUE(StopsAt("\x0a\xff" + largest)) << "a length";
  EXPECT_TRUE(StopsAt("\x88" + largest + '\x01')) << "a tag";
  EXPECT_TRUE(StopsAt('\x0a' + largest + "xyz")) << "a length beyond the message";
}

}  // namespace
}  // namespace quorate::wire::field_cursor_test
