#include "src/server/protocol/known_fields.h"

namespace quorate::server {
namespace known_fields {
namespace {

// Only the leader sets these, so a client's command with one of them is rejected. ValidateCommand()
// rejects `stamp_us`, `user` and the leader's own operations with errors that name them.
constexpr std::string_view kLeaderOnly[] = {
    "Command.allowance",  "Command.budget",        "Command.chain",
    "Command.notice",     "Command.starts_chain",  "Command.max_result_bytes",
    "Expire.keys",        "Expire.max_bytes",      "Expire.results",
    "ExpireLeases.id",    "Idempotency.max_bytes", "Idempotency.lifetime_us",
    "UpdateNotices.open", "UpdateNotices.close",   "Command.in_run",
};

constexpr wire::Declaration kDeclarations[] = {
#include "src/server/protocol/command_schema.inc"
};

}  // namespace
}  // namespace known_fields

wire::FieldCounts CountCommandFields(std::string_view encoded) {
  static const wire::Schema kSchema =
      wire::BuildSchema(known_fields::kDeclarations, known_fields::kLeaderOnly);
  static const wire::KnownFields& kCommand = kSchema.at("Command");
  return wire::CountFields(kCommand, encoded);
}

}  // namespace quorate::server
