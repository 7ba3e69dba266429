#include "tools/auth/session_list.h"

#include <algorithm>
#include <functional>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "base/json_text.h"
#include "client/recipes/lock_keys.h"
#include "src/format/base64.h"
#include "src/format/input_limits.h"
#include "tools/common/list_states.h"
#include "tools/common/nodes.h"
#include "tools/common/output.h"

namespace quorate::tools {
namespace {

// Fetching. src/server/sessions/session_document.h describes the documents.

// Any node can list the sessions, but only the leader knows their addresses.
Result<NodeReport> ChooseSessionNode(Client& client, const Settings& settings) {
  std::vector<NodeReport> nodes = AskAfterBootstrap(client, settings);
  std::erase_if(nodes, [&](const NodeReport& node) {
    return settings.node != 0 && node.id != 0 && node.id != settings.node;
  });
  if (nodes.empty()) {
    Error error;
    error.code = ErrorCode::kCannotConnect;
    error.detail = "node " + std::to_string(settings.node) + " is not known. See `quorate status`";
    return std::unexpected(error);
  }
  const NodeReport& best = *std::ranges::max_element(nodes, {}, [](const NodeReport& node) {
    return node.status ? std::tuple(true, node.status->term, node.status->role == "leader")
                       : std::tuple(false, std::uint64_t{0}, false);
  });
  if (!best.status) return std::unexpected(best.status.error());
  return best;
}

ExitCode ForEachSessionRow(const Settings& settings, std::string document,
                           const std::function<void(const Json&)>& visit) {
  Client client(settings.client_options());
  const Result<NodeReport> node = ChooseSessionNode(client, settings);
  if (!node) return Report(settings, Json(), node.error());
  ListStates states;
  while (!document.empty()) {
    const Result<std::string> text = client.ReadDiagnostics(node->address, document);
    if (!text) return Report(settings, Json(), text.error());
    const Json page = Json::parse(*text);
    for (const Json& row : page.at("sessions")) visit(row);
    states.Add({});
    document = page.value("next", "");
  }
  states.PrintNote();
  return kExitOk;
}

std::string ListedBytes(const Json& key, const std::string& field) {
  return DecodeBase64(key.value(field + "_base64", "")).value_or("");
}

// Printing.

std::string SessionCell(std::string text, std::size_t width) {
  text.resize(std::max(text.size(), width) + 2, ' ');
  return text;
}

std::string SessionCells(const std::string& id, const std::string& user, const std::string& address,
                         const std::string& age) {
  return SessionCell(id, 15) + SessionCell(user, 12) + SessionCell(address, 21) +
         SessionCell(age, 15);
}

std::string SessionHeadings() {
  return SessionCells("SESSION", "USER", "ADDRESS", "AGE");
}

// "42s", "5m3s", "2h10m", "12d4h"
std::string FormatSessionAge(std::uint64_t seconds) {
  using std::to_string;
  const std::uint64_t minutes = seconds / 60;
  const std::uint64_t hours = minutes / 60;
  if (minutes == 0) return to_string(seconds) + "s";
  if (hours == 0) return to_string(minutes) + "m" + to_string(seconds % 60) + "s";
  if (hours < 24) return to_string(hours) + "h" + to_string(minutes % 60) + "m";
  return to_string(hours / 24) + "d" + to_string(hours % 24) + "h";
}

std::string SessionText(const Json& row) {
  if (!row.contains("id")) return SessionCells("(none)", "-", "-", "-");
  const std::string id = JsonText(row.at("id"));
  if (!row.contains("age_seconds")) return SessionCells(id, "(hidden)", "-", "-");
  const std::string bound = row.value("age_at_least", true) ? "at least " : "";
  return SessionCells(id, Escape(row.value("user", "-")), Escape(row.value("address", "unknown")),
                      bound + FormatSessionAge(row.at("age_seconds").get<std::uint64_t>()));
}

Json SessionJson(const Json& row) {
  Json json;
  for (const char* field :
       {"id", "user", "address", "client", "age_seconds", "age_at_least", "ttl_ms"}) {
    json[field] = row.contains(field) ? row.at(field) : Json();
  }
  return json;
}

void PrintSession(const Settings& settings, const Json& row) {
  Json locks = Json::array();
  std::string text;
  for (const Json& key : row.at("keys")) {
    const internal::LockKey parsed = internal::ParseLockKey(ListedBytes(key, "key"));
    if (parsed.kind == internal::LockKey::Kind::kOther) continue;
    const bool waits = parsed.kind == internal::LockKey::Kind::kWaiter;
    Json& lock = locks.emplace_back();
    AddBytes(lock, "name", parsed.lock);
    lock["state"] = waits ? "waiting" : "holding";
    text.append(text.empty() ? "" : ", ").append(waits ? "waits for " : "holds ");
    text.append(Escape(parsed.lock));
  }
  const bool more = row.value("more_keys", false);
  if (settings.json) {
    Json json = SessionJson(row);
    json["locks"] = std::move(locks);
    json["more_locks"] = more;
    return PrintJson(json);
  }
  if (more) text.append(text.empty() ? "..." : ", ...");
  std::cout << SessionText(row) << (text.empty() ? "-" : text) << '\n';
}

// The holder has position 0.
void PrintContender(const Settings& settings, const Json& row, std::size_t position) {
  const Json& key = row.at("keys").at(0);
  const std::string value = ListedBytes(key, "value");
  if (!settings.json) {
    std::cout << SessionCell(position == 0 ? "holder" : "waiter " + std::to_string(position), 11)
              << SessionText(row) << Escape(value) << '\n';
    return;
  }
  Json json = SessionJson(row);
  json["state"] = position == 0 ? "holding" : "waiting";
  json["position"] = position;
  json["fencing_token"] = position == 0 ? key.at("index") : Json();
  AddBytes(json, "value", value);
  PrintJson(json);
}

// The two forms of the command.

ExitCode ListAllSessions(const Settings& settings) {
  std::size_t count = 0;
  const ExitCode code = ForEachSessionRow(settings, "sessions/0", [&](const Json& row) {
    if (count++ == 0 && !settings.json) std::cout << SessionHeadings() << "LOCKS\n";
    PrintSession(settings, row);
  });
  if (code == kExitOk && count == 0 && !settings.json) std::cerr << "no sessions are open\n";
  return code;
}

ExitCode ListContenders(const Settings& settings, const std::string& lock) {
  const Range range = internal::RangeOfLock(lock);
  const std::string queue = internal::WaiterPrefix(lock);
  Json holder;
  std::vector<Json> waiters;
  const auto add = [&](const Json& row) {
    const std::string key = ListedBytes(row.at("keys").at(0), "key");
    if (key == lock) holder = row;
    // The queue ignores keys that belong to no session.
    if (key.starts_with(queue) && row.contains("id") &&
        internal::ParseLockKey(key).kind == internal::LockKey::Kind::kWaiter) {
      waiters.push_back(row);
    }
  };
  const ExitCode code = ForEachSessionRow(
      settings, "owners/" + EncodeBase64(range.first) + ":" + EncodeBase64(range.last), add);
  if (code != kExitOk) return code;
  if (holder.is_null() && waiters.empty()) {
    if (!settings.json) std::cerr << "the lock '" << Escape(lock) << "' is free\n";
    return kExitOk;
  }
  if (!settings.json) std::cout << SessionCell("POSITION", 11) << SessionHeadings() << "VALUE\n";
  if (!holder.is_null()) PrintContender(settings, holder, 0);
  for (std::size_t i = 0; i < waiters.size(); ++i) PrintContender(settings, waiters[i], i + 1);
  return kExitOk;
}

}  // namespace

Command AddSessionList(Syntax session) {
  const auto lock = std::make_shared<std::string>();
  const Syntax list =
      session.Subcommand("list", "List sessions, or the holder and the waiters of a lock");
  list.Option("--lock", *lock, "List the holder and the waiters of this lock or election, in order")
      .Check(
          [](const std::string& name) -> std::string {
            if (!name.empty() && name.size() <= input_limits::kMaxKeyBytes) return "";
            return "a lock's name has 1 to " + Grouped(input_limits::kMaxKeyBytes) + " bytes";
          },
          "NAME")
      .NotInConfig();
  list.Footer(
      "Each line has a session's id, user, address, age and first 16 locks. Every key that is\n"
      "attached to the session counts as a lock. After a leader change, the address is unknown\n"
      "until the next keepalive. A node that did not see a session open says \"at least\".\n"
      "It requires administrator permission, or with --lock the permission to read the lock.\n"
      "Examples:\n"
      "  quorate session list\n"
      "  quorate session list --lock nightly\n"
      "  quorate --json session list");
  return {.syntax = list, .run = [lock](const Settings& settings, Interrupt&) {
            return lock->empty() ? ListAllSessions(settings) : ListContenders(settings, *lock);
          }};
}

}  // namespace quorate::tools
