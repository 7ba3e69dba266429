// put, del, cas, incr, append, touch: one key each.
#include "tools/kv/writes.h"

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <iostream>
#include <memory>
#include <optional>
#include <string>

#include "src/format/arguments.h"
#include "tools/kv/delete_range.h"

namespace quorate::tools {
namespace {

struct WriteArguments {
  std::string key;
  std::string value;
  bool bare_dash = false;   // `value` is a - that does not follow --
  bool from_stdin = false;  // instead of `value`
  std::string by = "1";
  std::string ttl;  // empty: the key stays
  std::uint64_t lease = 0;
  bool return_previous = false;
  std::optional<std::uint64_t> expect_index;
  std::optional<std::string> expect_value;
  bool expect_absent = false;
  std::string idempotency_key;
  DeleteRangeArguments range;  // del

  WriteOptions options(const Settings& settings) const {
    return {.return_previous = return_previous,
            .node = settings.node,
            .ttl = Ttl(),
            .lease = lease,
            .idempotency_key = idempotency_key};
  }
  std::chrono::milliseconds Ttl() const {
    if (ttl.empty()) return {};
    return std::chrono::ceil<std::chrono::milliseconds>(*ParseDuration(ttl));
  }
};

std::expected<std::string, ExitCode> ValueOf(const WriteArguments& arguments) {
  constexpr std::size_t kMostBytes = std::size_t{1} << 20;
  // Other programs read stdin for this value, so storing it would hide a mistake.
  if (arguments.bare_dash) {
    PrintError(
        "the value - is ambiguous, so the key was not written.\n"
        "To read the value from stdin, replace the dash with --stdin.\n"
        "To store a dash, put -- before it.");
    return std::unexpected(kExitUsage);
  }
  if (!arguments.from_stdin) return arguments.value;
  std::optional<std::string> value = ReadStdin(kMostBytes);
  if (!value) return std::unexpected(kExitOther);
  return *std::move(value);
}

// With --return-previous the value before goes to stdout, as get prints it.
void AddPrevious(const Settings& settings, const WriteArguments& arguments, Json& json,
                 const Result<WriteReply>& reply) {
  if (!arguments.return_previous || !reply) return;
  if (!settings.json) {
    if (reply->previous) PrintValue(*reply->previous, settings.verbose);
    return;
  }
  quorate::AddPrevious(json, *reply);
}

ExitCode Put(const Settings& settings, Interrupt& interrupt, const WriteArguments& arguments) {
  const std::expected<std::string, ExitCode> value = ValueOf(arguments);
  if (!value) return value.error();
  ExplainInterruptedWrite(interrupt);
  Client client(settings.client_options());
  const auto reply = client.Put(arguments.key, *value, arguments.options(settings));
  Json json = KeyJson(arguments.key);
  AddPrevious(settings, arguments, json, reply);
  return FinishWrite(settings, std::move(json), reply);
}

ExitCode Delete(const Settings& settings, Interrupt& interrupt, const WriteArguments& arguments) {
  if (arguments.range.asked()) {
    return DeleteRange(settings, interrupt, arguments.key, arguments.range,
                       arguments.options(settings));
  }
  ExplainInterruptedWrite(interrupt);
  Client client(settings.client_options());
  const auto reply = client.Delete(arguments.key, arguments.options(settings));
  Json json = KeyJson(arguments.key);
  if (reply) json["found"] = reply->found == Found::kYes;
  AddPrevious(settings, arguments, json, reply);
  const ExitCode code = FinishWrite(settings, std::move(json), reply);
  if (code != kExitOk || reply->found == Found::kYes) return code;
  if (!settings.json) PrintError("key not found: nothing to delete");
  return kExitNotFound;
}

ExitCode CompareAndSet(const Settings& settings, Interrupt& interrupt,
                       const WriteArguments& arguments) {
  if (!arguments.expect_index && !arguments.expect_value && !arguments.expect_absent) {
    PrintError("--expect-absent=false is not a condition: use --expect-index or --expect-value");
    return kExitUsage;
  }
  const std::expected<std::string, ExitCode> value = ValueOf(arguments);
  if (!value) return value.error();
  ExplainInterruptedWrite(interrupt);
  Expectation expect = Absent{};
  if (arguments.expect_index) expect = AtRevision{*arguments.expect_index};
  if (arguments.expect_value) expect = WithValue{*arguments.expect_value};
  Client client(settings.client_options());
  const auto reply =
      client.CompareAndSet(arguments.key, expect, *value, arguments.options(settings));
  Json json = KeyJson(arguments.key);
  // A refusal has shown something as well: reads with this token show no less.
  if (!reply && client.Seen()) json["token"] = ToString(client.Seen());
  return FinishWrite(settings, std::move(json), reply);
}

ExitCode Increment(const Settings& settings, Interrupt& interrupt,
                   const WriteArguments& arguments) {
  ExplainInterruptedWrite(interrupt);
  Client client(settings.client_options());
  const auto reply = client.Increment(arguments.key, *ParseNumber<std::int64_t>(arguments.by),
                                      arguments.options(settings));
  Json json = KeyJson(arguments.key);
  if (reply && settings.json) json["number"] = reply->number;
  if (reply && !settings.json) std::cout << reply->number << '\n' << std::flush;
  return FinishWrite(settings, std::move(json), reply);
}

ExitCode Append(const Settings& settings, Interrupt& interrupt, const WriteArguments& arguments) {
  const std::expected<std::string, ExitCode> value = ValueOf(arguments);
  if (!value) return value.error();
  ExplainInterruptedWrite(interrupt);
  Client client(settings.client_options());
  return FinishWrite(settings, KeyJson(arguments.key),
                     client.Append(arguments.key, *value, arguments.options(settings)));
}

ExitCode Touch(const Settings& settings, Interrupt& interrupt, const WriteArguments& arguments) {
  ExplainInterruptedWrite(interrupt);
  Client client(settings.client_options());
  const auto reply = client.Touch(arguments.key, arguments.Ttl(), arguments.options(settings).Ttl({}));
  Json json = KeyJson(arguments.key);
  if (reply) json["found"] = reply->found == Found::kYes;
  const ExitCode code = FinishWrite(settings, std::move(json), reply);
  if (code != kExitOk || reply->found == Found::kYes) return code;
  if (!settings.json) PrintError("key not found");
  return kExitNotFound;
}

using Runner = ExitCode (*)(const Settings&, Interrupt&, const WriteArguments&);

Command Make(Syntax syntax, const std::shared_ptr<WriteArguments>& arguments, Runner runner) {
  AddIdempotencyKeyOption(syntax, arguments->idempotency_key);
  return {.syntax = syntax,
          .run = [arguments, runner](const Settings& settings, Interrupt& interrupt) {
            return runner(settings, interrupt, *arguments);
          }};
}

Argument AddKey(Syntax command, WriteArguments& arguments) {
  return command.Option("key", arguments.key, "Key (1 to 4096 bytes)").NotInConfig();
}

void AddValue(Syntax command, WriteArguments& arguments) {
  const Argument value =
      command.Option("value", arguments.value, "Value (at most 1 MiB). A lone - must follow --")
          .DashMeansStdio(arguments.bare_dash)
          .NotInConfig();
  command.Flag("--stdin", arguments.from_stdin, "Read the value from stdin")
      .Excludes(value)
      .NotInConfig();
  command.RequireUnless("value", arguments.from_stdin);
}

// "forever" becomes the empty string.
Parsed<std::string> NormalizeTtl(const std::string& text) {
  return ParseTtl(std::string(Trimmed(text))).transform([](std::chrono::milliseconds ttl) {
    return ttl.count() == 0 ? std::string() : FormatDuration(ttl);
  });
}

void AddExpiryOptions(Syntax command, WriteArguments& arguments) {
  command
      .Option("--ttl", arguments.ttl, "Expire the key after this TTL, unless it is written again")
      .Transform(NormalizeTtl, "DURATION|forever")
      .NotInConfig();
  AddLeaseOption(command, "--lease", arguments.lease, "Delete the key when this lease ends")
      .Excludes("--ttl");
}

void AddReturnPrevious(Syntax command, WriteArguments& arguments) {
  command
      .Flag("--return-previous", arguments.return_previous,
            "Print the previous value, read atomically with the write")
      .NotInConfig();
}

}  // namespace

std::optional<std::string> ReadStdin(std::size_t most) {
  std::string value(most + 1, '\0');
  std::size_t size = 0;
  while (size < value.size()) {
    const std::size_t read = std::fread(value.data() + size, 1, value.size() - size, stdin);
    if (read == 0) break;
    size += read;
  }
  if (std::ferror(stdin) != 0) {
    PrintError(std::string("cannot read stdin: ") + std::strerror(errno) + ". No data was written");
    return std::nullopt;
  }
  value.resize(size);
  return value;
}

void ExplainInterruptedWrite(Interrupt& interrupt) {
  interrupt.SetHandler([] {
    PrintError("interrupted: the write may have been applied, or may still be applied");
    ::_exit(kExitInterrupted);
  });
}

Argument AddLeaseOption(Syntax command, const std::string& name, std::uint64_t& id,
                        const std::string& description) {
  const auto in_decimal = [](const std::string& text) {
    return ParseLeaseId(text).transform([](std::uint64_t number) { return std::to_string(number); });
  };
  return command.Option(name, id, description).Transform(in_decimal, "ID").NotInConfig();
}

// An empty key usually comes from an unset shell variable, and would make the retry unsafe.
void AddIdempotencyKeyOption(Syntax command, std::string& key) {
  const auto not_empty = [](const std::string& text) -> Parsed<std::string> {
    if (text.empty()) return std::unexpected("the key is empty");
    return text;
  };
  command
      .Option("--idempotency-key", key,
              "Make retries safe: for an hour, a repeat with this key only returns the first result")
      .Transform(not_empty, "KEY")
      .NotInConfig();
}

Json KeyJson(const std::string& key) {
  Json json;
  AddBytes(json, "key", key);
  return json;
}

ExitCode FinishWrite(const Settings& settings, Json json, const Result<WriteReply>& reply) {
  if (!reply) return Report(settings, std::move(json), reply.error());
  if (settings.json) {
    AddWriteReply(json, *reply);
    PrintJsonReply(settings, std::move(json));
  }
  PrintWriteReply(settings, *reply);
  return kExitOk;
}

namespace {

Command AddPut(Syntax app) {
  auto arguments = std::make_shared<WriteArguments>();
  Syntax put = app.Subcommand("put", "Set the value of a key");
  AddKey(put, *arguments).Required();
  AddValue(put, *arguments);
  AddReturnPrevious(put, *arguments);
  AddExpiryOptions(put, *arguments);
  put.Footer(
      "Exit codes: 0 committed, 3 lease not found, 7 timed out and not applied, 8 outcome unknown.\n"
      "Examples:\n"
      "  quorate put colour green\n"
      "  quorate put photo --stdin < photo.jpg\n"
      "  quorate put colour blue --return-previous\n"
      "  quorate put ticket/17 alice --ttl 30s\n"
      "  quorate put services/web-1 10.0.0.7:80 --lease 42\n"
      "  quorate put -- -key-with-a-dash value");
  return Make(put, arguments, Put);
}

Command AddDelete(Syntax app) {
  auto arguments = std::make_shared<WriteArguments>();
  Syntax del = app.Subcommand("del", "Delete a key or a range of keys");
  Argument key = AddKey(del, *arguments);
  AddReturnPrevious(del, *arguments);
  AddRangeOptions(del, key, arguments->range);
  del.Footer(
      "A range is deleted atomically. Above about 12 MiB or 37,000 short keys, or 1,920 KiB with\n"
      "--return-previous, no key is deleted. --step deletes any range, but other clients can\n"
      "read and write between the steps. If a step fails, the error says how to resume.\n"
      "A range prints the number of deleted keys, or with --return-previous their KEY<tab>VALUE\n"
      "lines (--json: previous_items). If stdout fails or a step's outcome is unknown, its records\n"
      "are printed on stderr. With both --return-previous and --idempotency-key, the range is one\n"
      "step, whatever --step says.\n"
      "To delete every key, use --prefix '' --yes --step 1000.\n"
      "Exit codes: 0 deleted, 3 no key found.\n"
      "Examples:\n"
      "  quorate del colour\n"
      "  quorate del --prefix session/\n"
      "  quorate del session/ --prefix\n"
      "  quorate del --prefix jobs/ --return-previous\n"
      "  quorate del --prefix logs/ --step 1000\n"
      "  quorate del --from bash --to bc");
  return Make(del, arguments, Delete);
}

Command AddCompareAndSet(Syntax app) {
  auto arguments = std::make_shared<WriteArguments>();
  Syntax cas = app.Subcommand("cas", "Set a key if a condition holds (compare-and-set)");
  AddKey(cas, *arguments).Required();
  AddValue(cas, *arguments);
  Syntax expect = cas.Group("expectation");
  expect
      .Option("--expect-index", arguments->expect_index,
              "Require that the current value was written at this index (see get -v)")
      .NotInConfig();
  expect.Option("--expect-value", arguments->expect_value, "Require this current value")
      .NotInConfig();
  expect.Flag("--expect-absent", arguments->expect_absent, "Require that the key does not exist")
      .NotInConfig();
  expect.RequireOne();
  AddExpiryOptions(cas, *arguments);
  cas.Footer(
      "Exit codes: 0 committed, 3 lease not found, 4 comparison failed.\n"
      "Examples:\n"
      "  quorate cas owner alice --expect-absent\n"
      "  quorate cas owner bob --expect-value alice\n"
      "  quorate cas owner carol --expect-index \"$(quorate get owner --json | jq .index)\"");
  return Make(cas, arguments, CompareAndSet);
}

Command AddIncrement(Syntax app) {
  auto arguments = std::make_shared<WriteArguments>();
  Syntax incr = app.Subcommand("incr", "Increment a counter and print the new value");
  AddKey(incr, *arguments).Required();
  incr.Option("by", arguments->by, "Amount to add, which may be negative")
      .Transform(
          [](const std::string& text) {
            return ParseInteger<std::int64_t>(text).transform([](auto by) { return std::to_string(by); });
          },
          "NUMBER")
      .ShowDefault()
      .NotInConfig();
  incr.Footer(
      "The value is a signed 64-bit decimal integer. A missing key counts as 0.\n"
      "Exit codes: 0 committed, 1 the value is not a number, 2 overflow, 7 timed out and not "
      "applied,\n"
      "8 outcome unknown.\n"
      "Examples:\n"
      "  quorate incr visits\n"
      "  quorate incr stock 12 --idempotency-key delivery-17\n"
      "  quorate incr stock -- -3");
  return Make(incr, arguments, Increment);
}

Command AddAppend(Syntax app) {
  auto arguments = std::make_shared<WriteArguments>();
  Syntax append = app.Subcommand("append", "Append bytes to the value of a key");
  AddKey(append, *arguments).Required();
  AddValue(append, *arguments);
  append.Footer(
      "A missing key counts as empty.\n"
      "Exit codes: 0 committed, 2 the value would exceed 1 MiB, 7 timed out and not applied,\n"
      "8 outcome unknown.\n"
      "Examples:\n"
      "  quorate append journal 'one more line'\n"
      "  quorate append journal --stdin < /etc/hostname");
  return Make(append, arguments, Append);
}

Command AddTouch(Syntax app) {
  auto arguments = std::make_shared<WriteArguments>();
  Syntax touch = app.Subcommand("touch", "Set or clear a key's TTL");
  AddKey(touch, *arguments).Required();
  touch.Option("time", arguments->ttl, "New TTL from now, such as 30s, or forever to clear it")
      .Transform(NormalizeTtl, "DURATION|forever")
      .Required()
      .NotInConfig();
  touch.Footer(
      "The key's value and index do not change.\n"
      "Exit codes: 0 committed, 3 key not found, 7 timed out and not applied, 8 outcome unknown.\n"
      "Examples:\n"
      "  quorate touch ticket/17 30s\n"
      "  quorate touch ticket/17 forever");
  return Make(touch, arguments, Touch);
}

}  // namespace

std::vector<Command> AddWrites(Syntax app) {
  return {AddPut(app),       AddDelete(app), AddCompareAndSet(app),
          AddIncrement(app), AddAppend(app), AddTouch(app)};
}

}  // namespace quorate::tools
