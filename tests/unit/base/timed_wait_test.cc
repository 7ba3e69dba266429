// Timed waits must not depend on the wall clock (see cmake/Toolchain.cmake).
#include <gtest/gtest.h>

#include <condition_variable>

namespace quorate::timed_wait_test {
namespace {

// A test cannot set the machine's clock, so this checks the macro that selects the clock.
TEST(TimedWait, ConditionVariablesUseTheMonotonicClock) {
#ifndef _GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT
  FAIL() << "a wait would last longer if the wall clock were set back";
#endif
}

}  // namespace
}  // namespace quorate::timed_wait_test
