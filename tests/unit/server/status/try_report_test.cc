#include "src/server/util/try_report.h"

#include <gtest/gtest.h>

#include <stdexcept>

#include "client/proto/wire.pb.h"
#include "src/server/protocol/errors.h"

namespace quorate::server::try_report_test {

TEST(TryReport, AnExceptionBecomesAnErrorThatClientsCanParse) {
  EXPECT_TRUE(TryReport([] {}));
  const auto built = TryReport([] { throw std::runtime_error("caf\xe9"); });
  ASSERT_FALSE(built);
  wire::Error received;
  ASSERT_TRUE(
      received.ParseFromString(MakeError(wire::INTERNAL, built.error()).SerializeAsString()));
  EXPECT_TRUE(received.message().ends_with("caf\xef\xbf\xbd"));
}

}  // namespace quorate::server::try_report_test
