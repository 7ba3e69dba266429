#include "src/server/clients/connection_log.h"

#include <cstdint>
#include <string>
#include <vector>

#include "src/server/net/connection.h"
#include "src/server/util/clock.h"

namespace quorate::server {

bool ConnectionLog::Warn(std::string_view message, const Subject& subject, Logger::Fields details) {
  std::uint64_t suppressed = 0;
  if (!limit_.Allow(BootTime(), suppressed)) return false;
  const std::string remote = subject.remote != nullptr ? subject.remote->RemoteAddress() : "";
  std::vector<Field> fields;
  if (subject.client) fields.emplace_back("client", *subject.client);
  if (subject.remote != nullptr) fields.emplace_back("remote", remote);
  fields.insert(fields.end(), details.begin(), details.end());
  fields.emplace_back("left_out", suppressed);
  log_.Warn(message, fields);
  return true;
}

}  // namespace quorate::server
