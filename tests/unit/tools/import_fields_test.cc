// Tests that each field or column besides key and value is applied, reported or named.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "tests/unit/tools/import_reading.h"
#include "tools/import/ttl.h"

namespace quorate::tools::import_fields_test {
namespace {

using Texts = std::vector<std::string>;
using Ttls = std::vector<std::int64_t>;

constexpr std::int64_t kTenYearsMs = 315'360'000'000;

// Returns one record with this field in each format that can have it.
Texts WithField(const std::string& name, const std::string& text) {
  const std::string member = "\"" + name + "\":\"" + text + "\"";
  return {R"({"key":"a","value":"1",)" + member + "}",
          R"({"db":0,"key":"a","type":"string","ttl":-1,"value":"1",)" + member + "}",
          R"({"a":{"type":"string","value":"1",)" + member + "}}",
          R"({"key":"YQ==","value":"MQ==","mod_revision":2,)" + member + "}",
          R"([{"key":"a","flags":0,"value":"MQ==",)" + member + "}]",
          R"({"action":"get","node":{"key":"a","value":"1",)" + member + "}}",
          "key,value," + name + "\na,1," + text + "\n"};
}

TEST(ImportFields, AnExpiryTimeBecomesATtl) {
  for (const std::string& text : WithField("expiration", "2999-03-01T08:00:00.000+01:00")) {
    EXPECT_EQ(Read(text).ttls, Ttls{kTenYearsMs}) << text;
  }
}

TEST(ImportFields, AnExpiredKeyIsLeftOut) {
  for (const auto& [name, time] : Pairs{{"expiration", "2001-03-01T08:00:00Z"},
                                        {"Expires At", "1000000000"},
                                        {"pexpireat", "1000000000000"}}) {
    for (const std::string& text : WithField(name, time)) {
      const ImportResult read = Read(text);
      EXPECT_EQ(read.records, Pairs{}) << text;
      EXPECT_TRUE(Contains(read.losses.at(0), "already expired")) << text;
    }
  }
}

TEST(ImportFields, AnUnclearExpirySkipsTheRecord) {
  for (const auto& [name, time] : Pairs{{"expiresIn", "60"},
                                        {"ttl_seconds", "60"},
                                        {"expiry", "2592000000"},
                                        {"valid_until", "2999-03-01 08:00:00"}}) {
    for (const std::string& text : WithField(name, time)) {
      const ImportResult read = Read(text);
      EXPECT_EQ(read.records, Pairs{}) << text;
      EXPECT_TRUE(Contains(read.first_problem, name)) << text;
    }
  }
}

TEST(ImportFields, AnExpiryMayBeUnset) {
  for (const char* unset : {"", "0", "-1", "never", "0001-01-01T00:00:00Z"}) {
    for (const std::string& text : WithField("expires_at", unset)) {
      EXPECT_EQ(Read(text).ttls, Ttls{0}) << text;
    }
  }
}

TEST(ImportFields, EveryFormatKeepsATtlAndOmitsALeaseWithoutOne) {
  for (const std::string& text : WithField("ttl_ms", "5000")) {
    EXPECT_EQ(Read(text).ttls, Ttls{5000}) << text;
  }
  for (const std::string& text : WithField("lease", "7")) {
    const ImportResult read = Read(text);
    EXPECT_EQ(read.records, Pairs{}) << text;
    EXPECT_TRUE(Contains(read.losses.at(0), "had a lease")) << text;
  }
}

TEST(ImportFields, ALeaseThatIsNoIdIsAnOrdinaryField) {
  for (const std::string& text : WithField("lease", "monthly")) {
    const ImportResult read = Read(text);
    EXPECT_EQ(read.records, (Pairs{{"a", "1"}})) << text;
    EXPECT_EQ(read.ignored.at(0), "lease") << text;
  }
}

TEST(ImportFields, IgnoredOnesAreNamed) {
  for (const std::string& text : WithField("Owner", "ann")) {
    const ImportResult read = Read(text);
    EXPECT_EQ(read.records, (Pairs{{"a", "1"}})) << text;
    EXPECT_EQ(read.ignored.at(0), "Owner") << text;
  }
  EXPECT_EQ(Read("key,value,,note\na,1,x,\n").ignored, Texts{"column 3"});
  EXPECT_EQ(Read("key,value,key_base64,value_base64\na,,,MQ==\n").ignored, Texts{});
}

TEST(ImportFields, AnExpiryCannotHideBehindTheLimitOfMembers) {
  std::string text = R"({"key":"a","value":"1")";
  for (int i = 0; i < 98; ++i) text += ",\"f" + std::to_string(i) + "\":1";
  EXPECT_EQ(Read(text + "}").records.size(), 1u);
  EXPECT_EQ(Read(text + R"(,"ttl_ms":5})").skipped, 1u);
}

TEST(ImportFields, DatesNeedAZone) {
  EXPECT_EQ(ParseExpiryDate("1970-01-02T01:00:00.5+01:00"), FractionalSeconds(86'400.5));
  EXPECT_EQ(ParseExpiryDate("1970-01-01 00:01:00Z"), FractionalSeconds(60));
  for (const char* text : {"1970-01-02", "1970-01-02T01:00:00", "1970-01-02T01:00:00Z or later"}) {
    EXPECT_FALSE(ParseExpiryDate(text)) << text;
  }
}

}  // namespace
}  // namespace quorate::tools::import_fields_test
