// A program that links this file counts the client library's situations in the file of its test,
// and checks the library's assertions.
#include "base/assert.h"
#include "base/situation.h"
#include "base/situation_file.h"
#include "client/common/invariant.h"
#include "client/common/situation.h"

namespace {

[[gnu::constructor]] void CountClientSituations() {
  quorate::CountSituationsIfRequested();
  quorate::internal::count_client_situation = quorate::count_situation;
  quorate::internal::on_client_assert_failed = quorate::AssertFailed;
}

}  // namespace
