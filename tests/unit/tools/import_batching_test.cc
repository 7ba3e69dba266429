// How BulkWriter groups records into transactions, and how the parsers take runs of bytes.
#include <gtest/gtest.h>

#include <future>
#include <mutex>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "tests/support/client_test_util.h"
#include "tests/unit/tools/import_reading.h"
#include "tools/common/bulk_writer.h"

namespace quorate::tools::import_batching_test {
namespace {

using Keys = std::vector<std::string>;
using Sizes = std::vector<std::size_t>;

// A writer whose node answers only after Release(), so that the batches do not depend on timing.
class HeldImport {
 public:
  // `reject` returns true if it has rejected the request.
  using Reject =
      std::function<bool(const Keys&, testing::FakeSession&, const testing::FakeRequest&)>;

  explicit HeldImport(Reject reject = nullptr) : reject_(std::move(reject)) {}

  // The key of a record is its line number.
  void Add(int count, std::size_t value_bytes = 1) {
    for (int i = 0; i < count; ++i) {
      ++line_;
      EXPECT_TRUE(writer.Add(
          {.key = std::to_string(line_), .value = std::string(value_bytes, 'v'), .line = line_}));
    }
  }
  void Release() { release_.set_value(); }
  BulkResult Finish() {
    Release();
    writer.Finish();
    return writer.result();
  }
  // The number of records in each accepted request.
  Sizes sizes() {
    const std::lock_guard lock(mutex_);
    return sizes_;
  }

 private:
  void Answer(testing::FakeSession& session, const testing::FakeRequest& request) {
    if (request.type != wire::FrameType::kWrite) return;
    released_.wait();
    const wire::Command command = request.command();
    Keys keys;
    if (command.has_put()) keys.push_back(command.put().key());
    for (const auto& one : command.range_transaction().then()) keys.push_back(one.put().key());
    if (reject_ && reject_(keys, session, request)) return;
    const std::lock_guard lock(mutex_);
    sizes_.push_back(keys.size());
    store_(session, request);
  }

  Reject reject_;
  testing::Script store_ = testing::KeyValueScript(1);
  std::promise<void> release_;
  std::future<void> released_ = release_.get_future();
  std::mutex mutex_;
  Sizes sizes_;
  std::uint64_t line_ = 0;
  testing::FakeNode node_{{}, [this](auto& session, auto& request) { Answer(session, request); }};
  Client client_{testing::At({node_.address()})};
  Progress progress_{"importing", 0, false};

 public:
  BulkWriter writer{client_, progress_, std::chrono::milliseconds(1),
                    BulkWindow(BulkWindow::kMaxBytes)};
};

HeldImport::Reject RejectKey(const std::string& key, wire::Code code) {
  return [key, code](const Keys& keys, auto& session, auto& request) {
    if (std::ranges::find(keys, key) == keys.end()) return false;
    session.Refuse(request, code);
    return true;
  };
}

TEST(ImportBatches, AreLimitedInRecordsAndBytes) {
  HeldImport import;
  import.Add(1 + 128 + 10);
  import.Add(1, 1 << 20);
  import.Add(20, 4000);
  EXPECT_EQ(import.Finish().written, 160u);
  EXPECT_EQ(import.sizes(), (Sizes{1, 128, 10, 1, 16, 4}));
}

TEST(ImportBatches, APartialBatchIsSentWithoutFurtherInput) {
  std::promise<void> arrived;
  HeldImport import([&](const Keys& keys, auto&, auto&) {
    if (keys.back() == "3") arrived.set_value();
    return false;
  });
  import.Add(3);
  import.Release();
  EXPECT_EQ(arrived.get_future().wait_for(std::chrono::minutes(1)), std::future_status::ready);
  import.writer.Finish();
}

TEST(ImportBatches, OneInvalidRecordDoesNotAffectTheOthers) {
  HeldImport import(RejectKey("5", wire::INVALID));
  import.Add(10);
  const BulkResult result = import.Finish();
  EXPECT_EQ(result.written, 9u);
  EXPECT_EQ(result.refused, 1u);
  EXPECT_EQ(result.resent, 0u);
  EXPECT_FALSE(result.resume_line);
}

TEST(ImportBatches, TheImportResumesAtTheDeniedRecord) {
  HeldImport import(RejectKey("5", wire::DENIED));
  import.Add(10);
  EXPECT_EQ(import.Finish().resume_line, 5u);
}

TEST(ImportBatches, AUserWhoMayNotCompareLeasesImportsTheOtherRecords) {
  // The key of a nested transaction appears as an empty one.
  HeldImport import(RejectKey("", wire::DENIED));
  import.Add(3);
  EXPECT_TRUE(import.writer.Add(
      {.key = "k", .value = "v", .ttl = std::chrono::milliseconds(5000), .leased = true}));
  import.Add(3);
  const BulkResult result = import.Finish();
  EXPECT_EQ(result.written, 6u);
  EXPECT_EQ(result.refused, 1u);
  EXPECT_FALSE(result.resume_line);
}

TEST(ImportBatches, AFailedBatchIsSentAgain) {
  HeldImport import([failed = false](const Keys& keys, auto& session, auto& request) mutable {
    if (keys.size() == 1 || std::exchange(failed, true)) return false;
    session.Refuse(request, wire::DEADLINE);
    return true;
  });
  import.Add(10);
  const BulkResult result = import.Finish();
  EXPECT_EQ(result.written, 10u);
  EXPECT_EQ(result.resent, 9u);
}

TEST(ImportBatches, TheImportResumesAtTheFirstUnsentRecord) {
  HeldImport import;
  import.Add(10);
  import.writer.Stop();
  const BulkResult result = import.Finish();
  EXPECT_EQ(result.written, 1u);
  EXPECT_EQ(result.resume_line, 2u);
}

// The input is several blocks long, so that some strings and cells span two blocks.
TEST(ImportRuns, ValuesSurviveEveryPositionOfASpecialCharacter) {
  const Keys specials = {"", "\"", "\\", "\n", "\t/\b\f\r ", ",", "\x01", "é", "\"\"", "\\\""};
  Pairs expected;
  std::string json;
  std::string csv = "key,value\n";
  for (std::size_t i = 0; i < 1000; ++i) {
    const std::string key = std::to_string(i);
    const std::string value =
        std::string(i % 37, 'a') + specials[i % specials.size()] + std::string(i * 7 % 1201, 'b');
    expected.emplace_back(key, value);
    json += nlohmann::json{{"key", key}, {"value", value}}.dump() + "\n";
    csv += key + ",\"";
    for (const char letter : value) csv.append(letter == '"' ? 2 : 1, letter);
    csv += "\"\n";
  }
  EXPECT_EQ(Read(json, "jsonl").records, expected);
  EXPECT_EQ(Read(csv, "csv").records, expected);
}

TEST(ImportRuns, JsonErrorsQuoteTheInput) {
  const std::string first = R"({"key":"a","value":"1"})"
                            "\n";
  for (const auto& [line, excerpt] : Pairs{{R"({"key":"b","value":"x\ny"?})", R"('"x\ny"?')"},
                                           {R"({"key":"b","value":""?})", R"('""?')"},
                                           {R"({"key":"b","value":"x\q"})", R"('"x\q')"},
                                           {"{\"key\":\"b\",\"value\":\"x\xff\"}", "not UTF-8"}}) {
    const ImportResult result = Read(first + line, "jsonl");
    EXPECT_TRUE(result.first_problem.starts_with("line 2: ")) << result.first_problem;
    EXPECT_TRUE(Contains(result.first_problem, excerpt)) << result.first_problem;
  }
}

}  // namespace
}  // namespace quorate::tools::import_batching_test
