// Aliases of flags, configuration keys and environment variables.
#include "src/flags/aliases.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <fstream>

#include "src/flags/environment.h"
#include "src/flags/program.h"

namespace quorate::aliases_test {
namespace {

struct Sources {
  std::vector<const char*> flags{};
  const char* old_variable = "";
  const char* new_variable = "";
  const char* file = "";
};

// Returns the value of --tls-authority, or the error.
std::string ParseAuthority(const Sources& sources) {
  const std::string path = ::testing::TempDir() + "aliases-" + std::to_string(::getpid());
  std::ofstream(path) << sources.file;
  ::setenv("QUORATE_TLS_AUTHORITY", sources.old_variable, 1);
  ::setenv("QUORATE_TLS_CA", sources.new_variable, 1);
  Program program({"test", "A test", "1", "TEST_CONFIG"});
  std::string authority;
  program.syntax().Option("--tls-authority", authority, "CA").Environment("QUORATE_TLS_AUTHORITY");
  std::vector<const char*> argv = {"test", "--config", path.c_str()};
  argv.insert(argv.end(), sources.flags.begin(), sources.flags.end());
  const auto parsed = program.Parse(static_cast<int>(argv.size()), argv.data());
  std::remove(path.c_str());
  if (!parsed) return parsed.error();
  EXPECT_EQ(program.FormatConfiguration(false), "tls-authority=\"" + authority + "\"\n");
  return authority;
}

TEST(Aliases, PrecedenceHoldsAcrossSpellings) {
  EXPECT_EQ(ParseAuthority({.file = "tls_ca = file"}), "file");
  EXPECT_EQ(ParseAuthority({.file = "tls-authority = file"}), "file");
  EXPECT_EQ(ParseAuthority({.old_variable = "env", .file = "tls-ca = file"}), "env");
  EXPECT_EQ(ParseAuthority({.new_variable = "env", .file = "tls-authority = file"}), "env");
  EXPECT_EQ(ParseAuthority({.flags = {"--tls-ca=flag"}, .old_variable = "env"}), "flag");
  EXPECT_EQ(ParseAuthority({.flags = {"--tls-authority", "flag"}, .new_variable = "env"}), "flag");
}

TEST(Aliases, TwoSpellingsInOneSourceMustAgree) {
  EXPECT_EQ(ParseAuthority({.old_variable = "a", .new_variable = "a"}), "a");
  EXPECT_EQ(
      ParseAuthority({.old_variable = "a", .new_variable = "b"}),
      "QUORATE_TLS_CA: this is an alias of QUORATE_TLS_AUTHORITY, which is set to another value");
  EXPECT_EQ(ParseAuthority({.flags = {"--tls-ca=c"}, .old_variable = "a", .new_variable = "b"}),
            "c");
  EXPECT_EQ(ParseAuthority({.file = "tls-authority = a\ntls-ca = a"}), "a");
  EXPECT_TRUE(ParseAuthority({.file = "tls-authority = a\ntls-ca = b"})
                  .ends_with(":2: tls-ca is already set to another value on line 1"));
}

TEST(Aliases, ErrorsUseTheSpellingThatWasTyped) {
  EXPECT_EQ(ParseAuthority({.flags = {"--tls-ca"}}), "--tls-ca needs a value");
  EXPECT_EQ(ParseAuthority({.flags = {"--tls-authority"}}), "--tls-authority needs a value");
  EXPECT_EQ(ParseAuthority({.flags = {"--tls-authority=a", "--tls-ca=b"}}),
            "--tls-authority (or --tls-ca) is given more than once");
}

TEST(Aliases, BooleanFlagsHaveThemAndHelpShowsThem) {
  for (const char* flag : {"--admin", "--administers"}) {
    Program program({"test", "A test", "1", "TEST_CONFIG"});
    bool admin = false;
    program.syntax().Flag("--administers", admin, "Everything");
    const char* const argv[] = {"test", flag};
    EXPECT_TRUE(program.Parse(2, argv));
    EXPECT_TRUE(admin);
    EXPECT_NE(program.syntax().Help().find("--administers,--admin "), std::string::npos);
  }
}

TEST(Aliases, VariablesAreNotReportedAsMisspelt) {
  for (const auto& [main_name, alias] : kAliases) {
    EXPECT_EQ(IsKnownVariable(alias), IsKnownVariable(main_name)) << alias;
  }
}

}  // namespace
}  // namespace quorate::aliases_test
