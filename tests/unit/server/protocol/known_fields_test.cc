#include "src/server/protocol/known_fields.h"

#include <gtest/gtest.h>

#include <string>

#include "base/varint.h"
#include "client/proto/field_tags.h"
#include "client/proto/wire.pb.h"

namespace quorate::server::known_fields_test {

const std::string kUnknownField = "\xf8\x07\x01";  // field 127

bool Knows(const std::string& encoded) {
  wire::Command command;
  EXPECT_TRUE(command.ParseFromString(encoded));
  return KnowsEveryField(encoded);
}

// Returns the message inside a command that `select` creates.
using Select = google::protobuf::MessageLite* (*)(wire::Command&);

TEST(KnownFields, FindsAnUnknownFieldAtAnyDepth) {
  using Message = google::protobuf::MessageLite*;
  const Select selects[] = {
      [](wire::Command& c) -> Message { return c.mutable_put(); },
      [](wire::Command& c) -> Message { return c.mutable_session(); },
      [](wire::Command& c) -> Message { return c.mutable_opening(); },
      [](wire::Command& c) -> Message { return c.mutable_keep_lease(); },
      [](wire::Command& c) -> Message { return c.mutable_expire(); },
      [](wire::Command& c) -> Message { return c.mutable_transaction()->add_compare(); },
      [](wire::Command& c) -> Message {
        return c.mutable_transaction()->add_otherwise()->mutable_touch();
      },
      [](wire::Command& c) -> Message {
        return c.mutable_change_access()->add_roles()->add_grants();
      },
      [](wire::Command& c) -> Message {
        return c.mutable_change_access()->add_roles()->add_ranges();
      },
      [](wire::Command& c) -> Message {
        return c.mutable_range_transaction()
            ->add_then()
            ->mutable_transaction()
            ->add_then()
            ->mutable_read()
            ->mutable_range();
      },
  };
  for (const Select select : selects) {
    wire::Command command;
    auto* const inner = select(command);
    EXPECT_TRUE(Knows(command.SerializeAsString()));
    EXPECT_FALSE(Knows(command.SerializeAsString() + kUnknownField));
    ASSERT_TRUE(inner->MergeFromString(kUnknownField));
    EXPECT_FALSE(Knows(command.SerializeAsString())) << inner->GetTypeName();
  }
}

TEST(KnownFields, AKnownNumberWithAnotherWireTypeIsUnknown) {
  EXPECT_FALSE(Knows("\x0a\x02\x08\x01"));  // Put.key as a number
  EXPECT_FALSE(Knows("\x08\x01"));          // Command.put as a number
  EXPECT_FALSE(Knows("\x0b\x0c"));          // Command.put as a group
}

TEST(KnownFields, RejectsTheFieldsThatOnlyTheLeaderSets) {
  using Set = void (*)(wire::Command&);
  const Set sets[] = {
      [](wire::Command& c) { c.mutable_idempotency()->set_max_bytes(1); },
      [](wire::Command& c) { c.mutable_idempotency()->set_lifetime_us(1); },
      [](wire::Command& c) { c.mutable_expire()->add_keys(); },
      [](wire::Command& c) { c.mutable_expire()->set_max_bytes(1); },
      [](wire::Command& c) { c.mutable_expire()->set_results(true); },
      [](wire::Command& c) { c.mutable_expire_leases()->add_id(1); },
      [](wire::Command& c) { c.mutable_update_notices()->add_open(); },
      [](wire::Command& c) { c.mutable_update_notices()->add_close(1); },
  };
  for (const Set& set : sets) {
    wire::Command command;
    set(command);
    EXPECT_FALSE(Knows(command.SerializeAsString())) << &set - sets;
  }
}

// A new number in Command is probably the leader's too, and then belongs in kLeaderOnly.
TEST(KnownFields, AClientSetsNoNumberOfTheCommandItself) {
  for (std::uint64_t number = 1; number < 1000; ++number) {
    std::string encoded;
    storage::AppendVarint(encoded, wire::VarintTag(number));
    EXPECT_FALSE(Knows(encoded + '\1')) << number;
  }
}

TEST(KnownFields, AcceptsEveryEncodingThatProtobufReads) {
  EXPECT_TRUE(Knows("\x9a\x01\x02\x08\x07"));  // RevokeSessions.id, not packed
  wire::Command first;
  first.mutable_put()->set_key("a");
  wire::Command second;
  second.mutable_delete_()->set_key("b");
  EXPECT_TRUE(Knows(first.SerializeAsString() + second.SerializeAsString()));
}

}  // namespace quorate::server::known_fields_test
