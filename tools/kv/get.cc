// get: one key, or several at one index.
#include <iostream>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "tools/common/command.h"
#include "tools/common/output.h"
#include "tools/common/read_arguments.h"
#include "tools/kv/explain.h"

namespace quorate::tools {
namespace {

struct GetArguments {
  std::vector<std::string> keys;
  ReadArguments read;
};

// `Record` is GetReply or Item.
template <typename Record>
void PrintRevision(const Settings& settings, const std::string& key, const Record& record) {
  std::string line = "revision " + std::to_string(record.revision) + " of " + Escape(key) +
                     " (for cas --expect-index)";
  if (record.version != 0) {
    line += ", version " + std::to_string(record.version) + ", created at revision " +
            std::to_string(record.create_revision);
  }
  if (record.lease != 0) line += ", lease " + std::to_string(record.lease);
  PrintVerbose(settings, line);
}

Json AskedJson(const GetArguments& arguments) {
  Json json;
  if (arguments.keys.size() == 1) AddBytes(json, "key", arguments.keys[0]);
  json["level"] = arguments.read.name();
  return json;
}

// What the reply, or the refusal, is accompanied by.
template <typename Reply>
void Explain(const Settings& settings, Client& client, const GetArguments& arguments,
             const Result<Reply>& reply, Json& json) {
  if (!arguments.read.explain) return;
  const auto& explanation = reply ? reply->explanation : reply.error().explanation;
  const Explained explained{.level = arguments.read.level(),
                            .name = arguments.read.name(),
                            .explanation = explanation.get(),
                            .nodes = AskEverybody(client, settings.endpoints)};
  if (settings.json) {
    json["explain"] = ToJson(explained);
  } else {
    std::cout.flush();
    std::cerr << Describe(explained);
  }
}

template <typename Reply>
ExitCode Refuse(const Settings& settings, Client& client, const GetArguments& arguments,
                const Result<Reply>& reply) {
  Json json = AskedJson(arguments);
  const ExitCode code = ToExitCode(reply.error());
  if (settings.json) {
    Explain(settings, client, arguments, reply, json);
    return Report(settings, std::move(json), reply.error());
  }
  Report(settings, std::move(json), reply.error());
  Explain(settings, client, arguments, reply, json);
  return code;
}

ExitCode GetOne(const Settings& settings, Client& client, const GetArguments& arguments,
                const ReadOptions& options) {
  const Result<GetReply> reply = client.Get(arguments.keys[0], options);
  if (!reply) return Refuse(settings, client, arguments, reply);
  Json json = AskedJson(arguments);
  if (settings.json) {
    AddFound(json, reply->found ? &reply->value : nullptr, reply->revision);
    AddTtl(json, reply->ttl);
    AddMetadata(json, *reply);
    AddReadReply(json, *reply, options.sla);
    AddRequestId(settings, json);
  } else if (reply->found) {
    PrintValue(reply->value, settings.verbose || arguments.read.explain);
  } else {
    PrintError("key not found");
  }
  PrintReadReply(settings, *reply, options.sla, reply->ttl);
  if (reply->found) PrintRevision(settings, arguments.keys[0], *reply);
  Explain(settings, client, arguments, reply, json);
  if (settings.json) PrintJson(json);
  return reply->found ? kExitOk : kExitNotFound;
}

// One line per key that exists, as `scan` prints them, in the order asked.
void PrintItems(const std::vector<Item>& items) {
  for (const Item& item : items) {
    std::cout << Escape(item.key) << '\t' << Escape(item.value) << '\n';
  }
}

ExitCode GetSeveral(const Settings& settings, Client& client, const GetArguments& arguments,
                    const ReadOptions& options) {
  const Result<MultiGetReply> reply = client.MultiGet(arguments.keys, options);
  if (!reply) return Refuse(settings, client, arguments, reply);
  std::unordered_map<std::string, const Item*> found;
  for (const Item& item : reply->items) found[item.key] = &item;
  Json json = AskedJson(arguments);
  if (settings.json) {
    json["items"] = ItemsToJson(arguments.keys, reply->items);
    AddReadReply(json, *reply, options.sla);
    AddRequestId(settings, json);
  } else {
    PrintItems(reply->items);
  }
  bool complete = true;
  for (const std::string& key : arguments.keys) {
    if (found.contains(key)) continue;
    complete = false;
    if (!settings.json) PrintError("key not found: " + Escape(key));
  }
  PrintReadReply(settings, *reply, options.sla);
  for (const Item& item : reply->items) PrintRevision(settings, item.key, item);
  Explain(settings, client, arguments, reply, json);
  if (settings.json) PrintJson(json);
  return complete ? kExitOk : kExitNotFound;
}

}  // namespace

Command AddGet(Syntax app) {
  auto arguments = std::make_shared<GetArguments>();
  Syntax get = app.Subcommand("get", "Print the value of one or more keys");
  get.Option("key", arguments->keys, "Keys to read (at most 1000, each 1 to 4096 bytes)")
      .Required()
      .NotInConfig();
  AddReadOptions(get, arguments->read);
  get.Footer(
      "The value is printed on stdout. Its freshness certificate is printed on stderr, on a "
      "terminal\n"
      "or with -v. Multiple keys are read at one index and printed as KEY<tab>VALUE lines, like "
      "scan.\n"
      "Exit codes: 0 found, 3 a key was not found, 5 rejected.\n"
      "Examples:\n"
      "  quorate get colour\n"
      "  quorate get colour --read eventual --node 3 -v\n"
      "  quorate get colour --read bounded:200ms --on-unmet refuse --explain\n"
      "  quorate get colour --sla 'strong@20ms > bounded:200ms@10ms > eventual'\n"
      "  quorate get alice bob carol --read bounded:1s\n"
      "  quorate get alice bob --read as-of:1093\n"
      "  quorate get colour --json\n"
      "  quorate get photo > copy.jpg");
  return {.syntax = get, .run = [arguments](const Settings& settings, Interrupt&) {
            const Result<ReadOptions> options = arguments->read.OptionsWithSla(settings);
            if (!options) {
              PrintError(
                  "--sla conflicts with --read or --on-unmet, or with their settings in the "
                  "environment or the configuration file: " +
                  options.error().detail);
              return kExitUsage;
            }
            Client client(settings.client_options());
            return arguments->keys.size() == 1 ? GetOne(settings, client, *arguments, *options)
                                               : GetSeveral(settings, client, *arguments, *options);
          }};
}

}  // namespace quorate::tools
