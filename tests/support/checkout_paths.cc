// Puts the paths of this checkout into the environment of a test program. No other source file may
// contain them, because clones could then not share its object through ccache.
#include <cstdlib>

namespace {

// The priority makes this run before the constructors of static objects.
[[gnu::constructor(101)]] void ExportCheckoutPaths() {
  ::setenv("TEST_SOURCES", SOURCE_FOLDER, /*replace=*/1);
  ::setenv("TEST_PROGRAMS", PROGRAM_FOLDER, /*replace=*/1);
  ::setenv("QUORATED_BINARY", PROGRAM_FOLDER "/quorated", /*replace=*/0);
}

}  // namespace
