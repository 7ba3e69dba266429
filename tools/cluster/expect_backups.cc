// quorate expect-backups: sets the age at which a backup is overdue.
#include <chrono>
#include <iostream>
#include <memory>
#include <string>

#include "client/common/quantity.h"
#include "tools/common/command.h"
#include "tools/common/output.h"

namespace quorate::tools {
namespace {

Parsed<std::chrono::microseconds> ParseMaxBackupAge(const std::string& text) {
  if (text == "off") return std::chrono::microseconds(0);
  return ParseDuration(text, std::chrono::seconds(1), std::chrono::days(365));
}

ExitCode ExpectBackups(const Settings& settings, const std::string& text) {
  const auto parsed = ParseMaxBackupAge(text);
  if (!parsed) {
    PrintError(parsed.error() + ". Use off to expect no backups");
    return kExitUsage;
  }
  const auto max_age = std::chrono::ceil<std::chrono::seconds>(*parsed);
  Client client(settings.client_options());
  const auto reply = client.ExpectBackups(max_age, {.node = settings.node});
  if (!reply) return Report(settings, Json(), reply.error());
  const bool expected = max_age.count() > 0;
  if (settings.json) {
    PrintJsonReply(settings, {{"max_age_seconds", expected ? Json(max_age.count()) : Json()},
                              {"index", reply->revision},
                              {"error", nullptr}});
  } else if (expected) {
    std::cout << "a backup is expected every " << quorate::FormatDuration(max_age) << '\n';
  } else {
    std::cout << "backups are not expected\n";
  }
  return kExitOk;
}

}  // namespace

Command AddExpectBackups(Syntax app) {
  const auto max_age = std::make_shared<std::string>();
  const Syntax expect =
      app.Subcommand("expect-backups", "Set the age at which a backup is overdue");
  expect.Option("age", *max_age, "A duration from 1s to 8760h, or off").Required().NotInConfig();
  expect.Footer(
      "Choose the interval of your backup job plus the time that a backup may take.\n"
      "An overdue backup appears in `quorate status` and `quorate doctor`, and raises an alert.\n"
      "This command takes no backup. It requires administrator permission.\n"
      "Examples:\n"
      "  quorate expect-backups 26h\n"
      "  quorate expect-backups off");
  return {.syntax = expect, .run = [max_age](const Settings& settings, Interrupt&) {
            return ExpectBackups(settings, *max_age);
          }};
}

}  // namespace quorate::tools
