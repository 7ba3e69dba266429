// quorate lease: grants, renews, revokes and shows leases.
#include <chrono>
#include <future>
#include <iostream>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "src/format/arguments.h"
#include "src/format/history.h"
#include "tools/common/list_states.h"
#include "tools/common/read_arguments.h"
#include "tools/kv/writes.h"

namespace quorate::tools {
namespace {

struct LeaseArguments {
  std::uint64_t id = 0;
  std::string ttl;
  std::string idempotency_key;
  bool once = false;
  bool keys = false;
  ReadArguments read;
};

Json LeaseIdJson(std::uint64_t id) {
  return id == 0 ? Json() : Json{{"lease", std::to_string(id)}};
}

ExitCode FinishLeaseChange(const Settings& settings, const LeaseReply& reply,
                           const std::string& text) {
  if (settings.json) {
    PrintJsonReply(settings, ToJson(reply));
  } else {
    std::cout << text << '\n';
  }
  std::cout.flush();
  PrintWriteReply(settings, reply.write);
  return kExitOk;
}

ExitCode GrantOneLease(const Settings& settings, Interrupt& interrupt,
                       const LeaseArguments& arguments) {
  ExplainInterruptedWrite(interrupt);
  Client client(settings.client_options());
  const Result<LeaseReply> reply = client.GrantLease(
      *ParseLeaseTtl(arguments.ttl),
      {.node = settings.node, .lease = arguments.id, .idempotency_key = arguments.idempotency_key});
  if (!reply) return Report(settings, LeaseIdJson(arguments.id), reply.error());
  return FinishLeaseChange(settings, *reply, std::to_string(reply->id));
}

// Returns the reason why the lease was lost, or nullopt after an interrupt.
std::optional<Error> RenewUntilStopped(Client& client, Interrupt& interrupt, std::uint64_t id) {
  struct Outcome {
    std::once_flag once;
    std::promise<std::optional<Error>> reason;
  };
  const auto outcome = std::make_shared<Outcome>();
  auto reason = outcome->reason.get_future();
  const auto finish = [outcome](const std::optional<Error>& error) {
    std::call_once(outcome->once, [&] { outcome->reason.set_value(error); });
  };
  interrupt.SetHandler([finish] { finish(std::nullopt); });
  const Result<LeaseKeeper> keeper = client.KeepLeaseAlive(id, {.on_lost = finish});
  if (!keeper) return keeper.error();
  return reason.get();
}

ExitCode KeepOneLease(const Settings& settings, Interrupt& interrupt,
                      const LeaseArguments& arguments) {
  Client client(settings.client_options());
  const Result<LeaseReply> reply = client.RenewLease(arguments.id, {.node = settings.node});
  if (!reply) return Report(settings, LeaseIdJson(arguments.id), reply.error());
  FinishLeaseChange(settings, *reply,
                    "renewed lease " + std::to_string(reply->id) + " for " +
                        FormatDuration(reply->ttl) +
                        (arguments.once ? "" : ", and renewing it until interrupted"));
  if (arguments.once) return kExitOk;
  const std::optional<Error> lost = RenewUntilStopped(client, interrupt, arguments.id);
  return lost ? Report(settings, LeaseIdJson(arguments.id), *lost) : kExitInterrupted;
}

ExitCode RevokeOneLease(const Settings& settings, Interrupt& interrupt,
                        const LeaseArguments& arguments) {
  ExplainInterruptedWrite(interrupt);
  Client client(settings.client_options());
  const Result<LeaseReply> reply = client.RevokeLease(
      arguments.id, {.node = settings.node, .idempotency_key = arguments.idempotency_key});
  if (!reply) return Report(settings, LeaseIdJson(arguments.id), reply.error());
  return FinishLeaseChange(settings, *reply,
                           "revoked lease " + std::to_string(reply->id) + " and deleted " +
                               Grouped(reply->deleted) + (reply->deleted == 1 ? " key" : " keys"));
}

// For example, "2h5m" or "1m29s". The result is rounded down to seconds.
std::string FormatRemaining(const LeaseInfo& lease) {
  const std::chrono::hh_mm_ss time(lease.remaining);
  std::string text;
  if (time.hours().count() > 0) text += FormatDuration(time.hours());
  if (time.minutes().count() > 0) text += FormatDuration(time.minutes());
  if (time.seconds().count() > 0 || text.empty()) text += FormatDuration(time.seconds());
  return text;
}

void PrintLeaseLine(const LeaseInfo& lease) {
  std::cout << lease.id << '\t' << FormatDuration(lease.ttl) << '\t' << FormatRemaining(lease);
  if (!lease.owner.empty()) std::cout << '\t' << Escape(lease.owner);
  std::cout << '\n';
}

// Returns the last page, with the keys of all pages.
Result<LeaseDetails> ReadLeaseWithKeys(Client& client, std::uint64_t id, const ReadOptions& options,
                                       ListStates& states) {
  std::vector<std::string> keys;
  for (std::string after;;) {
    Result<LeaseDetails> page = client.ListLeaseKeys(id, after, options);
    if (!page) return page;
    states.Add(page->position());
    keys.insert(keys.end(), page->keys.begin(), page->keys.end());
    after = page->next;
    if (!after.empty()) continue;
    page->keys = std::move(keys);
    return page;
  }
}

ExitCode ShowOneLease(const Settings& settings, Interrupt&, const LeaseArguments& arguments) {
  Client client(settings.client_options());
  const ReadOptions options = arguments.read.options(settings);
  ListStates states;
  const Result<LeaseDetails> details =
      arguments.keys ? ReadLeaseWithKeys(client, arguments.id, options, states)
                     : client.ReadLease(arguments.id, options);
  if (!details) return Report(settings, LeaseIdJson(arguments.id), details.error());
  if (settings.json) {
    Json json = ToJson(details->lease);
    if (arguments.keys) json["keys"] = KeysToJson(details->keys);
    if (states.count() > 1) json["states"] = states.count();
    AddReadReply(json, *details);
    PrintJsonReply(settings, std::move(json));
    return kExitOk;
  }
  const LeaseInfo& lease = details->lease;
  std::cout << "lease:     " << lease.id << "\nttl:       " << FormatDuration(lease.ttl)
            << "\nremaining: " << FormatRemaining(lease) << '\n';
  if (!lease.owner.empty()) std::cout << "owner:     " << Escape(lease.owner) << '\n';
  for (const std::string& key : details->keys) std::cout << "key:       " << Escape(key) << '\n';
  states.PrintNote();
  PrintReadReply(settings, *details);
  return kExitOk;
}

ExitCode ListAllLeases(const Settings& settings, Interrupt&, const LeaseArguments& arguments) {
  Client client(settings.client_options());
  ListStates states;
  std::uint64_t after = 0;
  do {
    const Result<LeasePage> page = client.ListLeases(after, arguments.read.options(settings));
    if (!page) return Report(settings, Json(), page.error());
    states.Add(page->position());
    for (const LeaseInfo& lease : page->leases) {
      if (settings.json) {
        PrintJsonReply(settings, ToJson(lease));
      } else {
        PrintLeaseLine(lease);
      }
    }
    after = page->next;
  } while (after != 0 && std::cout);
  states.PrintNote();
  return kExitOk;
}

using LeaseRunner = ExitCode (*)(const Settings&, Interrupt&, const LeaseArguments&);

Command MakeLeaseCommand(Syntax syntax, void (*declare)(Syntax, LeaseArguments&), LeaseRunner run) {
  const auto arguments = std::make_shared<LeaseArguments>();
  declare(syntax, *arguments);
  return {.syntax = syntax,
          .run = [arguments, run](const Settings& settings, Interrupt& interrupt) {
            return run(settings, interrupt, *arguments);
          }};
}

void DeclareLeaseGrant(Syntax grant, LeaseArguments& arguments) {
  grant.Option("ttl", arguments.ttl, "Time until the lease expires unless it is renewed")
      .Transform(
          [](const std::string& text) { return ParseLeaseTtl(text).transform(FormatDuration); },
          "DURATION")
      .Required()
      .NotInConfig();
  AddLeaseOption(grant, "--id", arguments.id, "Use this id instead of a generated one");
  AddIdempotencyKeyOption(grant, arguments.idempotency_key);
  grant.Footer(
      "Attach keys with `quorate put KEY VALUE --lease ID`. They are deleted when the lease ends.\n"
      "Exit codes: 0 granted, 4 the id is taken, 8 outcome unknown.\n"
      "Examples:\n"
      "  lease=$(quorate lease grant 30s)\n"
      "  quorate lease grant 720h --id 42");
}

void DeclareLeaseKeepAlive(Syntax keep, LeaseArguments& arguments) {
  AddLeaseOption(keep, "id", arguments.id, "Lease id").Required();
  keep.Flag("--once", arguments.once, "Renew the lease once and exit").NotInConfig();
  keep.Footer(
      "The lease is renewed three times per TTL. The command fails when the lease has ended, or\n"
      "could not be renewed for a whole TTL. Interrupting it does not revoke the lease.\n"
      "Exit codes: 0 renewed with --once, 3 lease not found, 130 interrupted.\n"
      "Examples:\n"
      "  quorate lease keep-alive 42\n"
      "  quorate lease keep-alive 42 --once");
}

void DeclareLeaseRevoke(Syntax revoke, LeaseArguments& arguments) {
  AddLeaseOption(revoke, "id", arguments.id, "Lease id").Required();
  AddIdempotencyKeyOption(revoke, arguments.idempotency_key);
  revoke.Footer(
      "It requires permission to write all keys of the lease.\n"
      "Exit codes: 0 revoked, 3 lease not found, 8 outcome unknown.\n"
      "Examples:\n"
      "  quorate lease revoke 42");
}

void DeclareLeaseShow(Syntax show, LeaseArguments& arguments) {
  AddLeaseOption(show, "id", arguments.id, "Lease id").Required();
  show.Flag("--keys", arguments.keys, "Also list the attached keys").NotInConfig();
  AddLevelOptions(show, arguments.read, ReadLevels::kWithoutAsOf);
  show.Footer(
      "Exit codes: 0 found, 3 lease not found.\n"
      "Examples:\n"
      "  quorate lease show 42 --keys\n"
      "  quorate lease show 42 --json | jq .remaining_ms");
}

void DeclareLeaseList(Syntax list, LeaseArguments& arguments) {
  AddLevelOptions(list, arguments.read, ReadLevels::kWithoutAsOf);
  list.Footer(
      "Each lease is one line of tab-separated fields: id, TTL, remaining time, and owner if any.\n"
      "Examples:\n"
      "  quorate lease list\n"
      "  quorate lease list --json | jq -r .lease");
}

}  // namespace

std::vector<Command> AddLease(Syntax app) {
  const Syntax lease = app.Subcommand("lease", "Manage leases, which expire many keys together");
  lease.Footer(
      "Examples:\n"
      "  quorate lease grant 30s --id 42\n"
      "  quorate put services/web-1 10.0.0.7:80 --lease 42\n"
      "  quorate lease keep-alive 42");
  return {
      MakeLeaseCommand(lease.Subcommand("grant", "Create a lease and print its id"),
                       DeclareLeaseGrant, GrantOneLease),
      MakeLeaseCommand(lease.Subcommand("keep-alive", "Renew a lease until interrupted"),
                       DeclareLeaseKeepAlive, KeepOneLease),
      MakeLeaseCommand(lease.Subcommand("revoke", "End a lease and delete its keys"),
                       DeclareLeaseRevoke, RevokeOneLease),
      MakeLeaseCommand(lease.Subcommand("show", "Show a lease's remaining time and keys"),
                       DeclareLeaseShow, ShowOneLease),
      MakeLeaseCommand(lease.Subcommand("list", "List leases"), DeclareLeaseList, ListAllLeases),
      HelpCommand(lease)};
}

}  // namespace quorate::tools
