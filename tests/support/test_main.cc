// The entry point of the GoogleTest programs. `unit_raft raft_log_test` runs only the tests of
// raft_log_test.cc. Without arguments, a program runs all of its tests.
#include <gtest/gtest.h>

#include <cstdlib>
#include <iostream>
#include <string>
#include <string_view>

#include "client/common/invariant.h"

namespace {

// Returns a GoogleTest filter for the tests that NAME.cc defines, or nothing if there are none.
std::string TestsOfFile(const std::string& name) {
  const ::testing::UnitTest& all = *::testing::UnitTest::GetInstance();
  std::string filter;
  for (int i = 0; i < all.total_test_suite_count(); ++i) {
    const ::testing::TestSuite& suite = *all.GetTestSuite(i);
    for (int j = 0; j < suite.total_test_count(); ++j) {
      const ::testing::TestInfo& test = *suite.GetTestInfo(j);
      if (std::string_view(test.file()).ends_with("/" + name + ".cc")) {
        filter += std::string(suite.name()) + "." + test.name() + ":";
      }
    }
  }
  return filter;
}

// Some test programs do not link base/assert.cc.
[[noreturn]] void AbortOnClientAssert(const char* condition, const char* why, const char* file,
                                      int line) {
  std::cerr << file << ':' << line << ": client assertion failed: " << condition << ": " << why
            << '\n';
  std::abort();
}

}  // namespace

int main(int argc, char** argv) {
  quorate::internal::on_client_assert_failed = AbortOnClientAssert;
  ::testing::InitGoogleTest(&argc, argv);
  std::string filter;
  for (int i = 1; i < argc; ++i) {
    const std::string tests = TestsOfFile(argv[i]);
    if (tests.empty()) {
      std::cerr << argv[0] << " has no tests from a file named " << argv[i] << ".cc\n";
      return 2;
    }
    filter += tests;
  }
  // An explicit --gtest_filter takes precedence. The child process of a death test relies on that.
  if (!filter.empty() && GTEST_FLAG_GET(filter) == "*") GTEST_FLAG_SET(filter, filter);
  return RUN_ALL_TESTS();
}
