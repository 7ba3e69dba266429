// Parsing of user input: numbers, durations, sizes, addresses, configuration files, misspelt names.
#include <gtest/gtest.h>

#include <random>

#include "client/common/address.h"
#include "client/common/quantity.h"
#include "quorate/client.h"
#include "src/flags/configuration.h"
#include "src/flags/environment.h"
#include "src/flags/text_file.h"

namespace quorate::parsing_test {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(QuotedInput, DoesNotDependOnTheSignOfChar) {
  EXPECT_EQ(Quoted("a\x1b\x7f"), "'a\?\?'");
  EXPECT_EQ(Quoted("caf\xc3\xa9"), "'caf\xc3\xa9'");
  EXPECT_EQ(Quoted("a\x9b-\xff-"), "'a?-?-'");
}

TEST(Quantities, DurationsAreTakenAsTheyAreWritten) {
  const std::pair<const char*, microseconds> cases[] = {
      {"250ms", milliseconds(250)},
      {"200MS", milliseconds(200)},
      {" 200 ms ", milliseconds(200)},
      {"1.5s", milliseconds(1500)},
      {"2sec", seconds(2)},
      {"1min", seconds(60)},
      {"1m30s", seconds(90)},
      {"1 h 30 m", seconds(5400)},
      {"010s", seconds(10)},
      {"0s", seconds(0)},
      {"7us", microseconds(7)},
      {"3 minutes", seconds(180)},
      {"5\u00a0ms", milliseconds(5)},
  };
  for (const auto& [text, time] : cases) {
    const auto parsed = ParseDuration(text);
    ASSERT_TRUE(parsed) << parsed.error();
    EXPECT_EQ(*parsed, time) << text;
    EXPECT_EQ(ParseDuration(FormatDuration(time)), time) << text;
  }
  for (const char* bad : {"", " ", "30", "ms", "-1ms", "nans", "infs", "1e99s", "5 parsecs", "1,5s",
                          "1.5.2s", "s5", "1s 2"}) {
    const auto parsed = ParseDuration(bad);
    ASSERT_FALSE(parsed) << bad;
    EXPECT_NE(parsed.error().find("'" + std::string(bad) + "'"), std::string::npos);
  }
  EXPECT_NE(ParseDuration("30").error().find("30s"), std::string::npos) << "an example";
  EXPECT_NE(ParseDuration("2h", seconds(1), seconds(60)).error().find("1s to 1m"),
            std::string::npos);
}

TEST(Quantities, TheClientLibraryReadsDurationsAlike) {
  for (const char* text :
       {"200ms", "200 MS", " 2sec", "1.5 Minutes", "7us", "1 hour", "010s", "1m30s", "1 h 30 m"}) {
    const auto level = ParseLevel("bounded:" + std::string(text));
    ASSERT_TRUE(level) << level.error().detail;
    EXPECT_EQ(level->max_age, *ParseDuration(text)) << text;
  }
  for (const char* text : {"", "5", "-1s", "nans", "5 parsecs", "ms"}) {
    EXPECT_FALSE(ParseLevel("bounded:" + std::string(text))) << text;
  }
}

TEST(Quantities, LevelsKeepTheirOwnRoundingAndLimit) {
  EXPECT_EQ(ParseDuration("1.2us"), microseconds(1));
  EXPECT_EQ(ParseLevel("bounded:1.2us")->max_age, microseconds(2));
  EXPECT_EQ(ParseLevel("bounded:0.1us")->max_age, microseconds(1)) << "0 would mean strong";
  EXPECT_TRUE(ParseLevel("bounded:23h60m"));
  EXPECT_FALSE(ParseLevel("bounded:24h1us"));
  EXPECT_TRUE(ParseDuration("24h1us"));
  EXPECT_EQ(ToString(*ParseSla("strong@1s500ms > bounded(1m30s)")), "strong@1500ms > bounded:90s");
}

TEST(Quantities, SyntaxErrorsAreClassified) {
  const std::pair<const char*, QuantityError> cases[] = {
      {"-1s", QuantityError::kNegative},    {"", QuantityError::kNoNumber},
      {"infs", QuantityError::kNoNumber},   {" 5 ", QuantityError::kNoUnit},
      {"5y", QuantityError::kUnknownUnit},  {"1m30", QuantityError::kUnknownUnit},
      {"1m x", QuantityError::kUnknownUnit}};
  for (const auto& [text, error] : cases) {
    EXPECT_TRUE(ParseMicroseconds(text) == std::unexpected(error)) << text;
  }
}

TEST(Quantities, SizesCountIn1024s) {
  const std::pair<const char*, std::uint64_t> cases[] = {
      {"4096", 4096},     {"64M", 64 << 20},    {"64MB", 64 << 20},
      {"64Mi", 64 << 20}, {"64 MiB", 64 << 20}, {"64mib", 64 << 20},
      {"1.5KiB", 1536},   {"010", 10},          {"0", 0},
      {"12 bytes", 12},   {"2g", 2ULL << 30},   {"1T", 1ULL << 40},
  };
  for (const auto& [text, bytes] : cases) {
    const auto parsed = ParseSize(text);
    ASSERT_TRUE(parsed) << parsed.error();
    EXPECT_EQ(*parsed, bytes) << text;
    EXPECT_EQ(ParseSize(FormatSize(bytes)), bytes) << text;
  }
  for (const char* bad : {"", "x", "-1", "1.5", "1e30", "64MiBs", "64 M B", "nan", "0x10"}) {
    const auto parsed = ParseSize(bad);
    ASSERT_FALSE(parsed) << bad;
    EXPECT_NE(parsed.error().find("'" + std::string(bad) + "'"), std::string::npos);
  }
}

TEST(Quantities, WholeNumbersAreDecimalAndKeepToTheirRange) {
  EXPECT_EQ(ParseInteger<int>("010"), 10);
  EXPECT_EQ(ParseInteger<int>(" -7 "), -7);
  for (const char* bad : {"", "1.0", "1x", "99999999999", "0x10", "+1"}) {
    EXPECT_FALSE(ParseInteger<int>(bad)) << bad;
  }
  EXPECT_FALSE(ParseInteger<std::uint64_t>("-1"));
  EXPECT_NE(ParseInteger<int>("11", 1, 10).error().find("from 1 to 10"), std::string::npos);
}

TEST(Addresses, AreValidatedAndRoundTrip) {
  const char* const good[] = {"localhost:7001", "10.0.0.1:7001", "[::1]:7001",     "127.1:7001",
                              "a-b.c_d:65535",  "h:01",          "127.000.0.001:1"};
  const char* const bad[] = {
      "",         "host",        "host:",        ":1",          "host:0",
      "::1:80",   "a b:1",       "host:65536",   "host:1x",     "host:-1",
      "a,b:1",    "10.0.0:x",    "10.0.0.300:1", "010.0.0.1:1", "10.0.0.0012:1",
      "[]:1",     "http://h:1/", "https://h:1",  "h:1/",        "h:1,",
      "user@h:1", "'h:1'"};
  for (const char* text : good) {
    const auto parsed = ParseHostPort(text);
    ASSERT_TRUE(parsed) << parsed.error();
    EXPECT_EQ(ParseHostPort(parsed->ToString()), parsed);
  }
  for (const char* text : bad) {
    const auto parsed = ParseHostPort(text);
    ASSERT_FALSE(parsed) << text;
    EXPECT_NE(parsed.error().find(text), std::string::npos);
  }
}

TEST(Addresses, AreSplitIntoHostAndPort) {
  EXPECT_EQ(ParseHostPort(" h:01 "), (HostPort{"h", 1}));
  EXPECT_EQ(ParseHostPort("[::1]:65535"), (HostPort{"::1", 65535}));
  // The test proxy relies on this to accept port 0 and IPv6 addresses without brackets.
  const HostPortText parts = SplitHostPort("::1:0").value_or(HostPortText{});
  EXPECT_EQ(parts.host, "::1");
  EXPECT_EQ(parts.port, "0");
  EXPECT_FALSE(SplitHostPort("host"));
}

TEST(Addresses, MembersMayBeWrittenLoosely) {
  const auto members = ParseMembers(" 1=a:1 , 02 = [::1]:2,,");
  ASSERT_TRUE(members) << members.error();
  EXPECT_EQ(FormatMembers(*members), "1=a:1,2=[::1]:2");
  for (const char* bad : {"a:1", "0=a:1", "x=a:1", "1=a", "1=a:1,1=b:1", "1=a:1 2=b:1", "-1=a:1"}) {
    EXPECT_FALSE(ParseMembers(bad)) << bad;
  }
}

std::string ValueOf(const std::string& line) {
  const auto settings = ParseConfiguration(line + "\nnext = 1");
  if (!settings) return "error " + settings.error();
  if (settings->size() != 2 || settings->at(1).key != "next") return "the next line is gone";
  return settings->at(0).value.value_or("no value");
}

TEST(Configuration, AValueIsTheRestOfItsLine) {
  const std::pair<const char*, const char*> cases[] = {
      {R"(k = "/srv/q#1")", "/srv/q#1"},
      {R"(k = "/srv/q#1"   # a comment)", "/srv/q#1"},
      {R"(k = "/srv"#a comment)", "/srv"},
      {"k = /srv/q#1", "/srv/q#1"},
      {"k = /srv/my data # a comment", "/srv/my data"},
      {"k = /srv/it's # a comment", "/srv/it's"},
      {"k =", ""},
      {"k = # nothing", ""},
      {"k", "no value"},
      {"k = [::1]:7001", "[::1]:7001"},
      {"k = [::1]:7001, [::2]:7001", "[::1]:7001, [::2]:7001"},
      {"k = 1=a:1,2=b:1", "1=a:1,2=b:1"},
      {R"(k = ["a", "b"])", "a,b"},
      {R"(k = ["a", 'b',] # both)", "a,b"},
      {"k = [a, b]", "a,b"},
      {R"(k = "a", "b")", "a,b"},
      {"k = [\n  \"a\", # one\n\n  \"b\"\n]", "a,b"},
      {"k = [\n  \"a\"  # one\n  \"b\"\n  c\n]", "a,b,c"},
      {R"(k = "a\"b\\c\n\x41\u00e9")", "a\"b\\c\nA\u00e9"},
      {R"(k = "C:\data")", R"(C:\data)"},
      {R"(k = "\ud83d\ude00!")", "\U0001f600!"},
      {R"(k = "\ud83d!")", R"(\ud83d!)"},
      {R"(k = 'a\n#"b"')", R"(a\n#"b")"},
      {R"("k" = 1)", "1"},
      {"\u00a0k\u00a0=\u00a0"
       "1",
       "1"},
  };
  for (const auto& [line, value] : cases) EXPECT_EQ(ValueOf(line), value) << line;
}

TEST(Configuration, KeysAreTheNamesOfFlagsInSections) {
  const auto settings = ParseConfiguration(
      "# one\n; two\n\ndata_dir=1\n--Log-Level = 2\n[get]  # "
      "three\nread=3\n[default]\njson\nbench.seed=5");
  ASSERT_TRUE(settings) << settings.error();
  std::string seen;
  for (const Setting& one : *settings) seen += std::to_string(one.line) + one.key + " ";
  EXPECT_EQ(seen, "4data-dir 5log-level 7get.read 9json 10bench.seed ");
}

TEST(Configuration, ErrorsNameTheLine) {
  for (const char* bad : {"k = \"a", "k = 'a", "k = \"a\" b", "k = [\n\"a\"", "= 1", "[]", "[a",
                          "k = \u201ca\u201d", "k = Gr\xf6\xdf"}) {
    const auto settings = ParseConfiguration("a = 1\n" + std::string(bad));
    ASSERT_FALSE(settings) << bad;
    EXPECT_TRUE(settings.error().starts_with("2: ")) << settings.error();
  }
}

TEST(Configuration, CommentsMayBeInAnyEncoding) {
  EXPECT_EQ(ValueOf("k = 1 # Gr\xf6\xdf"), "1");
}

TEST(Configuration, WhatIsPrintedIsReadBackWhateverItHolds) {
  std::mt19937 random(1);
  std::vector<std::string> values = {"",    " a ", "true", "007", "a,b",
                                     "[a]", "#",   "\"",   "'",   "\\x41"};
  for (int byte = 0; byte < 256; ++byte) values.emplace_back(1, static_cast<char>(byte));
  for (int i = 0; i < 300; ++i) {
    std::string value;
    while (random() % 12 != 0) value += static_cast<char>(random());
    values.push_back(value);
  }
  for (const std::string& value : values) {
    const std::string line = FormatSetting("k", value);
    const auto text = DecodeText(line);
    ASSERT_TRUE(text) << line;
    const auto settings = ParseConfiguration(text->text);
    ASSERT_TRUE(settings) << settings.error() << line;
    ASSERT_EQ(settings->size(), 1U) << line;
    EXPECT_EQ(settings->front().value, value) << line;
  }
}

TEST(Names, NearOnesAreFound) {
  const std::vector<std::string> known = {"data-dir", "id", "log-level", "log-max"};
  EXPECT_EQ(ClosestMatch("datadir", known), "data-dir");
  EXPECT_EQ(ClosestMatch("loglevl", known), "log-level");
  EXPECT_EQ(ClosestMatch("colour", known), "");
}

TEST(Names, MisspeltVariablesAreToldFromOthers) {
  const char* const environment[] = {"QUORATE_ENDPOINT=a:1",
                                     "QUORATE_ENDPOINTS=a:1",
                                     "QUORATED_LOG_LEVEL=x",
                                     "QUORATE_CLIENT_ADDRESS=x",
                                     "QUORATE_FENCING_TOKEN=1",
                                     "QUORATE_PORT=tcp://10.0.0.1:7001",
                                     "QUORATE_SERVICE_HOST=10.0.0.1",
                                     "QUORATE_HOME=/srv",
                                     "PATH=/bin",
                                     nullptr};
  const std::vector<std::string> warnings = MisspeltVariables(environment);
  ASSERT_EQ(warnings.size(), 3U);
  EXPECT_NE(warnings[0].find("QUORATE_ENDPOINTS"), std::string::npos);
  EXPECT_NE(warnings[1].find("QUORATE_LOG_LEVEL"), std::string::npos);
  EXPECT_NE(warnings[2].find("QUORATE_CLIENT_ADDR?"), std::string::npos);
}

}  // namespace
}  // namespace quorate::parsing_test
