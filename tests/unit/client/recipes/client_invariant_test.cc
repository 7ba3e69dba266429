// The client's assertions stop our test programs, and never a user's.
#include <gtest/gtest.h>

#include <cstdlib>
#include <utility>

#include "client/common/invariant.h"
#include "client/recipes/scan_progress.h"

namespace quorate::internal::client_invariant_test {
namespace {

// The assertion is in the compiled library, which users link too.
void ViolateInvariant() {
  ScanProgress without_first_page(Range{}, ScanOptions{});
  without_first_page.Reopen();
}

[[noreturn]] void RunAsUserProgram() {
  on_client_assert_failed = nullptr;  // as in a program without tests/support/test_main.cc
  ViolateInvariant();
  bool evaluated = false;
  QUORATE_CLIENT_ASSERT(std::exchange(evaluated, true), "the condition is not evaluated");
  std::_Exit(evaluated ? EXIT_FAILURE : EXIT_SUCCESS);
}

TEST(ClientInvariant, StopsOnlyTestPrograms) {
  EXPECT_DEATH(ViolateInvariant(), "scan_progress.cc.*only a scan with a first page");
  EXPECT_EXIT(RunAsUserProgram(), ::testing::ExitedWithCode(EXIT_SUCCESS), "");
}

}  // namespace
}  // namespace quorate::internal::client_invariant_test
