// The address map of 0.4.0, the gateway option and the error causes of 0.7.0, and the switch for
// races of 0.21.0. Compiling this file is the test.
#include "quorate/options.h"
#include "quorate/write.h"

namespace quorate::compat_routing {

Options UseRoutes() {
  Options options{.routes = {{"db1:7001", "127.0.0.1:17001"}}};
  const std::map<std::string, std::string> routes = options.routes;
  return options.Routes(routes);
}

WriteOptions UseCaller() {
  WriteOptions options{.caller = 1};
  return options.Caller(options.caller);
}

Options UseGateway() {
  Options options{.gateway = true};
  return options.Gateway().Gateway(options.gateway);
}

Options UseRaceReads() {
  Options options{.race_reads = false};
  return options.RaceReads(options.race_reads);
}

bool UseCauses(const Error& error) {
  using enum ErrorCause;
  constexpr ErrorCause kAll[] = {kNone,
                                 kAuthenticationRequired,
                                 kAuthenticationFailed,
                                 kPasswordRequired,
                                 kTls,
                                 kFeatureVersion,
                                 kUserQuota,
                                 kConnectionLimit,
                                 kSessionLimit,
                                 kLeaseLimit,
                                 kWatchLimit,
                                 kScanLimit,
                                 kBelowFloor,
                                 kAlreadyCompacted,
                                 kDuplicateKey};
  return error.unauthenticated() || error.cause == kAll[0];
}

}  // namespace quorate::compat_routing
