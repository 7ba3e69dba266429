// txn: several operations in one atomic step, if the comparisons hold.
#include <cerrno>
#include <cstring>
#include <fstream>
#include <iostream>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <variant>

#include "client/tool_calls.h"
#include "src/flags/text_file.h"
#include "src/format/transaction.h"
#include "tools/kv/transaction_text.h"
#include "tools/kv/writes.h"

namespace quorate::tools {
namespace {

// More than any transaction may be: escapes make the text longer than what it says.
constexpr std::size_t kMaxText = std::size_t{8} << 20;

std::optional<std::string> ReadText(const std::string& file) {
  std::string text;
  if (file == "-") {
    std::optional<std::string> read = ReadStdin(kMaxText);
    if (!read) return std::nullopt;
    text = *std::move(read);
  } else {
    errno = 0;
    std::ifstream in(file, std::ios::binary);
    text.resize(kMaxText + 1);
    in.read(text.data(), static_cast<std::streamsize>(text.size()));
    text.resize(static_cast<std::size_t>(in.gcount()));
    if (in.bad() || !in.is_open()) {
      PrintError("cannot read " + file +
                 (errno == 0 ? "" : std::string(": ") + std::strerror(errno)));
      return std::nullopt;
    }
  }
  if (text.size() > kMaxText) {
    PrintError("a transaction is at most 1.5 MiB, but the input is over " + std::to_string(kMaxText) +
               " bytes");
    return std::nullopt;
  }
  auto plain = DecodeText(text);
  if (!plain) {
    PrintError(file + " " + plain.error());
    return std::nullopt;
  }
  if (!plain->warning.empty()) PrintError(plain->warning);
  return std::move(plain->text);
}

// The items of reads, the sums and the previous values, as `scan` prints keys and values.
void PrintResults(const RangeTransaction& transaction, bool succeeded,
                  const std::vector<RangeResult>& results) {
  const auto& branch = succeeded ? transaction.then : transaction.otherwise;
  for (std::size_t i = 0; i < std::min(branch.size(), results.size()); ++i) {
    const RangeResult& result = results[i];
    if (const auto* nested = std::get_if<NestedTransaction>(&branch[i])) {
      PrintResults(nested->get(), result.succeeded, result.results);
    }
    const auto* put = std::get_if<RangePut>(&branch[i]);
    if (put != nullptr && put->kind == Change::Kind::kIncrement) {
      std::cout << Escape(put->key) << '\t' << result.number << '\n';
    }
    const auto* read = std::get_if<RangeRead>(&branch[i]);
    for (const Item& item : result.items) {
      std::cout << Escape(item.key);
      if (read == nullptr || !read->keys_only) std::cout << '\t' << Escape(item.value);
      std::cout << '\n';
    }
    if (read == nullptr) continue;
    if (read->count_only) {
      std::cout << result.count << '\n';
    } else if (!read->keys.last && result.items.empty()) {
      std::cout.flush();
      PrintError("key not found: " + Escape(read->keys.first));
    }
  }
}

ExitCode ExecuteAndPrint(const Settings& settings, const ParsedTransaction& transaction,
                         const std::string& idempotency_key) {
  Client client(settings.client_options());
  const auto reply = internal::ToolCalls::Execute(
      client, transaction, {.node = settings.node, .idempotency_key = idempotency_key});
  if (!reply) return Report(settings, Json(), reply.error());
  if (settings.json) {
    Json json;
    AddTransactionResults(json, transaction, *reply);
    AddWriteReply(json, reply->write);
    PrintJsonReply(settings, std::move(json));
  } else {
    PrintResults(transaction, reply->succeeded, reply->results);
    std::cout.flush();
    if (!reply->succeeded) PrintError("a comparison failed, so the else branch was executed");
  }
  PrintWriteReply(settings, reply->write);
  return reply->succeeded ? kExitOk : kExitCompareFailed;
}

struct TxnArguments {
  std::string file;
  bool range = false;
  std::string idempotency_key;
};

ExitCode Txn(const Settings& settings, Interrupt& interrupt, const TxnArguments& arguments) {
  const auto text = ReadText(arguments.file);
  if (!text) return kExitUsage;
  Result<ParsedTransaction> transaction = ParseTransaction(*text);
  if (!transaction) return Report(settings, Json(), transaction.error());
  if (arguments.range) transaction->is_explicit_range = true;
  ExplainInterruptedWrite(interrupt);
  return ExecuteAndPrint(settings, *transaction, arguments.idempotency_key);
}

}  // namespace

Command AddTransaction(Syntax app) {
  auto arguments = std::make_shared<TxnArguments>();
  Syntax txn = app.Subcommand("txn", "Run an atomic transaction with optional conditions");
  txn.Option("file", arguments->file, "Transaction file (- for stdin)").Required().NotInConfig();
  txn.Flag("--range", arguments->range,
           "Not needed. A retry with an idempotency key must repeat it if the first call had it")
      .NotInConfig();
  AddIdempotencyKeyOption(txn, arguments->idempotency_key);
  txn.Footer(
      "File format:\n"
      "  # sell one item\n"
      "  if\n"
      "    number stock > 0         # also: value KEY = VALUE, index KEY = INDEX\n"
      "    number price <= 100      # relations: =, !=, <, <=, >, >=\n"
      "    missing sold/17          # also: exists KEY\n"
      "  then\n"
      "    incr stock -1            # also: put KEY VALUE, del KEY, append KEY VALUE, get KEY\n"
      "    put sold/17 \"to alice\"   # escapes: \\n \\t \\\" \\\\ \\xNN\n"
      "    put offer/17 alice 30s   # with a TTL. Also: touch KEY 30s, touch KEY forever\n"
      "    put cart/17 alice --lease 42\n"
      "  else\n"
      "    get stock\n"
      "The 'then' branch runs if all comparisons are true, and the 'else' branch otherwise. Each "
      "section\n"
      "is optional. Lines can also name ranges, take options and nest:\n"
      "  if\n"
      "    count --prefix jobs/ < 100           # a key, or --prefix, --from and --to\n"
      "    version jobs/1 = 3                   # also: create-revision, lease, index, value\n"
      "    unchanged --prefix jobs/ since 1093  # an index or a token. Needs history\n"
      "  then\n"
      "    del --from a --to b --return-previous\n"
      "    put jobs/2 new --return-previous     # also: --keep-lease, --keep-value (value \"\")\n"
      "    put jobs/3 done --keep-expiry        # keeps the key's TTL and lease\n"
      "    get --prefix jobs/ --limit 10 --sort-by create-revision --descending\n"
      "    txn                                  # nested, with its own if, then and else\n"
      "      then\n"
      "        get --prefix jobs/ --count       # also: --keys-only, --as-of INDEX\n"
      "    end\n"
      "get also filters by --min-index, --max-index, --min-create-revision, "
      "--max-create-revision.\n"
      "Quote a key or value that is the name of an option, as in: put args \"--limit\".\n"
      "A transaction is limited to 4096 comparisons and operations, and to 1.5 MiB.\n"
      "To require a lock, compare: index LOCK = FENCING_TOKEN.\n"
      "The results of get and incr, and previous values, are printed as KEY<tab>VALUE lines.\n"
      "Exit codes: 0 'then' ran, 4 'else' ran, 1 to 3 an operation failed and no key was changed,\n"
      "7 timed out and not applied, 8 outcome unknown.\n"
      "Examples:\n"
      "  quorate txn sell.txn\n"
      "  printf 'then\\nincr visits\\nget colour\\n' | quorate txn -\n"
      "  printf 'then\\ndel --prefix cache/\\nput cache-version 2\\n' | quorate txn -");
  return {.syntax = txn, .run = [arguments](const Settings& settings, Interrupt& interrupt) {
            return Txn(settings, interrupt, *arguments);
          }};
}

}  // namespace quorate::tools
