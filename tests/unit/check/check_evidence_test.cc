// The histories of other systems: evidence is checked, or the first line says that it was not.
#include <gtest/gtest.h>

#include <format>
#include <string>
#include <string_view>
#include <utility>

#include "jepsen/check/check.h"

namespace quorate::check::check_evidence_test {
namespace {

std::string Event(int process, const std::string& type, const std::string& f,
                  const std::string& value, const std::string& more = "") {
  return "{:process " + std::to_string(process) + ", :type :" + type + ", :f :" + f + ", :value " +
         value + ' ' + more + "}\n";
}

std::string Done(const std::string& f, const std::string& argument, const std::string& result) {
  return Event(0, "invoke", f, argument) + Event(0, "ok", f, result);
}

std::string Done(const std::string& f, const std::string& value) {
  return Done(f, f == "read" ? "nil" : value, value);
}

std::string Timed(int process, const std::string& f, const std::string& value, Time from, Time to) {
  return Event(process, "invoke", f, f == "read" ? "nil" : value, ":time " + std::to_string(from)) +
         Event(process, "ok", f, value, ":time " + std::to_string(to));
}

// The summary, or the reader's error.
std::string Checked(const std::string& text, const ReadOptions& read = {}) {
  ByteStream stream(text);
  ReadResult result = ReadStream(stream, "file", read);
  if (const auto* error = std::get_if<ReadError>(&result)) return error->Show();
  CheckOptions options;
  options.read = read;
  return Summary(Check(std::get<History>(result), options));
}

// The first line, without the file's name and the statistics.
std::string Headline(const std::string& text, const ReadOptions& read = {}) {
  std::string line = Checked(text, read);
  line = line.substr(0, line.find('\n'));
  if (!line.starts_with("file: ")) return line;
  const std::size_t open = line.find(" (");
  return line.erase(open, line.find(')') + 1 - open).substr(line.find(' ') + 1);
}

testing::AssertionResult Has(const std::string& text, std::string_view part) {
  if (text.find(part) != std::string::npos) return testing::AssertionSuccess();
  return testing::AssertionFailure() << "no \"" << part << "\" in: " << text;
}

constexpr Time kSecond = 1'000'000'000;

TEST(NilReads, MeanAbsentInACompletedTransaction) {
  const std::string first = "[[:r :a nil] [:w :b 1]]";
  const std::string second = "[[:r :b nil] [:w :a 1]]";
  const std::string begun = Event(0, "invoke", "txn", first) + Event(1, "invoke", "txn", second) +
                            Event(0, "ok", "txn", first);
  EXPECT_TRUE(Has(Checked(begun + Event(1, "ok", "txn", second)), "G2 (write skew)"));
  EXPECT_EQ(Headline(begun + Event(1, "info", "txn", second)), "valid");
  const std::string write = Done("txn", "[[:w :x 1]]");
  const std::string absent = Done("txn", "[[:r :x nil]]");
  EXPECT_EQ(Headline(write + absent), "INVALID");
  EXPECT_EQ(Headline(write + write + absent), "INVALID") << "found by the search";
  EXPECT_EQ(Headline(Done("txn", "[[:w :x 1] [:r :x nil]]")), "INVALID");
  EXPECT_EQ(Headline(absent + write + Done("txn", "[[:w :x nil]]") + absent), "valid");
}

TEST(NilReads, AreReportedOnlyIfTheyWouldChangeTheVerdict) {
  ReadOptions strict;
  strict.nil_is_absent = true;
  const std::string absent = Done("read", "nil");
  for (const std::string& written :
       {Done("write", "7") + Done("read", "7"), Done("add", "7") + Done("read", "7"),
        Done("add", "7") + Done("read", "#{7}")}) {
    EXPECT_EQ(Headline(written + absent), "valid, but the verdict relies on skipping reads of nil");
    EXPECT_EQ(Headline(written + absent, strict), "INVALID");
    EXPECT_EQ(Headline(absent + written), "valid");
    EXPECT_EQ(Headline(absent + written, strict), "valid");
  }
  EXPECT_EQ(Headline(Done("write", "7") + Done("write", "nil") + absent), "valid");
  const std::string lost = Checked(Done("write", "7") + absent);
  EXPECT_TRUE(Has(lost, "such as the read of line 3. With --nil-is-absent"));
  EXPECT_TRUE(Has(lost, "valid" + std::string(14, ' ') + "1 "))
      << "only the write counts as checked";
}

TEST(Times, OrderConcatenatedLogsInAnyUnit) {
  const std::string caveat =
      ", but the events were ordered by their times, which contradict the lines";
  for (const Time unit : {Time{1}, kSecond}) {
    const auto op = [&](int process, const char* f, const char* value, Time at) {
      return Timed(process, f, value, at * unit, (at + 1) * unit);
    };
    const std::string first = op(0, "write", "1", 1);
    EXPECT_EQ(Headline(first + op(1, "read", "1", 50) + op(2, "write", "2", 10)),
              "INVALID" + caveat);
    EXPECT_EQ(Headline(first + op(0, "write", "2", 50) + op(1, "read", "1", 10)), "valid" + caveat);
    const std::string second = first + op(0, "write", "2", 10) + op(0, "write", "3", 50);
    EXPECT_EQ(Headline(second + op(1, "read", "1", 11)), "valid" + caveat) << "they touch";
    EXPECT_EQ(
        Headline(first + op(0, "write", "2", 10) + op(0, "read", "1", 11) + op(1, "read", "1", 5)),
        "INVALID" + caveat)
        << "one client's operations stay in order";
  }
}

TEST(Times, ThatAreIgnoredAreReported) {
  const std::string writes =
      Timed(0, "write", "1", 0, kSecond) + Timed(0, "write", "2", 2 * kSecond, 3 * kSecond);
  const auto read = [](const char* value) {
    return Timed(1, "read", value, 3 * kSecond - 20'000, 4 * kSecond);
  };
  EXPECT_EQ(Headline(writes + read("2")), "valid");
  EXPECT_TRUE(Has(Headline(writes + read("1")), "INVALID, but the verdict relies on ignoring"));
  EXPECT_TRUE(Has(Headline(writes + Timed(1, "read", "2", 5, 6) + Done("read", "2")),
                  "valid, but times that contradict"));
}

TEST(Values, OfMapsAndSetsHaveNoOrder) {
  const auto reads = [](const char* written, const char* read) {
    return Headline(Done("write", written) + Done("read", read));
  };
  EXPECT_EQ(reads("{:a #{1 2}, :b [{1 2, 3 4}]}", "{:b [{3 4, 1 2}], :a #{2 1}}"), "valid");
  EXPECT_EQ(reads("[1 2]", "(1 2)"), "valid");
  EXPECT_EQ(reads("{:a 1, :b 2}", "{:a 2, :b 1}"), "INVALID");
  EXPECT_EQ(reads("[1 2]", "[2 1]"), "INVALID");
  EXPECT_EQ(reads("#{1 2}", "[1 2]"), "INVALID");
  EXPECT_EQ(reads("{1 2}", "[[1 2]]"), "INVALID");
}

TEST(Values, OfKeywordsDifferFromStrings) {
  EXPECT_TRUE(Has(Checked(Done("write", ":a") + Done("read", "\":a\"")), "returned \":a\", which"));
  EXPECT_TRUE(Has(Checked(Done("write", ":a") + Done("cas", "[1 2]")), "only have been :a ("));
  ReadOptions options;
  options.initial = ":a";
  EXPECT_EQ(Headline(Done("cas", "[:a :b]") + Done("read", ":b"), options), "valid");
}

// The two JSON lines of a call. `invoked` and `completed` are further fields, each after a comma.
std::string JsonCall(std::string_view f, std::string_view invoked, std::string_view completed,
                     std::string_view outcome = "ok") {
  const auto line = [&](std::string_view type, std::string_view fields) {
    return std::format(R"({{"process":0,"type":"{}","f":"{}"{}}})", type, f, fields) + '\n';
  };
  return line("invoke", invoked) + line(outcome, completed);
}

TEST(Values, InAnotherFieldAreAnError) {
  const std::string write = JsonCall("write", R"(,"value":1)", "");
  for (const char* f : {"put", "write", "cas", "append", "enqueue", "transfer", "txn"}) {
    const std::string error = Checked(write + JsonCall(f, R"(,"key":1,"val":1,"node":2)", ""));
    EXPECT_TRUE(Has(error, "file:3: the "));
    EXPECT_TRUE(Has(error, "rename the field that holds it (found :val, :node)"));
  }
  EXPECT_TRUE(Has(Checked(write + JsonCall("write", "", "", "info")), "the write has no :value"));
  EXPECT_TRUE(Has(Checked(write + JsonCall("read", "", R"(,"output":2)")),
                  "file:3: no :ok of a read has a :value: rename"));
  EXPECT_TRUE(Has(Headline(JsonCall("add", R"(,"val":5)", "")), "valid, but the other fields"));
}

TEST(Values, MayBeOmittedWhereTheyAreNotNeeded) {
  const std::string read = JsonCall("read", "", R"(,"value":1)");
  const std::string write = JsonCall("write", "", R"(,"value":1)");
  EXPECT_EQ(Headline(write + JsonCall("write", "", "", "fail") + read), "valid");
  EXPECT_EQ(Headline(JsonCall("read", "", R"(,"node":2)") + write + read), "valid");
  EXPECT_EQ(Headline(JsonCall("add", "", "") + read), "valid");
}

TEST(Formats, OnlyAHeaderSelectsQuorates) {
  for (const char* fields : {R"(,"key":"format","value":1)", R"(,"format":"csv","value":1)",
                             R"(,"value":{"format":"quorate-history-1"})"}) {
    EXPECT_EQ(Headline(JsonCall("write", fields, "")), "valid") << fields;
  }
  EXPECT_EQ(Headline(R"({"workload":"register","format":"quorate-history-1"}
{"op":1,"client":0,"f":"write","key":"process","value":1,"invoked":1,"returned":2,"type":"ok"}
)"),
            "valid");
}

TEST(Values, ThatAreEmptyDifferFromAbsentKeysIfTheHistoryUsesBoth) {
  const std::string empty = R"("")";
  const std::string put = Done("put", empty);
  const std::string absent = Done("get", "nil");
  const std::string present = Done("get", "nil", empty);
  const std::string create = Done("cas", R"([nil ""])");
  const std::string invalid =
      "INVALID, but the verdict assumes that an empty value differs from an absent key";
  EXPECT_EQ(Headline(absent + put + present + Done("delete", "nil") + absent), "valid");
  EXPECT_EQ(Headline(put + absent), invalid);
  EXPECT_EQ(Headline(absent + present + put), invalid);
  EXPECT_EQ(Headline(create + present), "valid");
  EXPECT_EQ(Headline(create + create + present), invalid);
  EXPECT_EQ(Headline(put + Done("put", R"("a")") + absent), "INVALID");
}

TEST(Values, ThatAreEmptyStandForAbsentKeysOtherwise) {
  const std::string empty = Done("get", "nil", R"("")");
  const std::string valid =
      "valid, but the verdict assumes that an empty value equals an absent key";
  EXPECT_EQ(Headline(empty + Done("put", R"("a")")), "valid");
  EXPECT_EQ(Headline(empty + Done("put", R"("")")), valid);
  EXPECT_EQ(Headline(empty + Done("get", "nil") + Done("put", R"("a")")), valid);
}

TEST(BankTotals, AreCheckedOrReportedAsUnknown) {
  const std::string transfer = Done("transfer", "[0 1 3]");
  const std::string after = Done("read", "{0 4, 1 4}");
  EXPECT_EQ(Headline(Done("read", "{1 1, 0 7}") + transfer + after), "valid");
  EXPECT_TRUE(Has(Headline(transfer + after), "valid, but the total is unknown"));
  const auto with_total = [](int total) {
    return Headline(R"({"format":"quorate-history-1","workload":"bank","total":)" +
                    std::to_string(total) + R"(}
{"op":1,"client":0,"f":"transfer","value":["a","b",1],"invoked":1,"returned":2,"type":"ok"}
{"op":2,"client":0,"f":"read","invoked":3,"returned":4,"type":"ok","result":{"a":3,"b":5}}
{"end":5}
)");
  };
  EXPECT_EQ(with_total(8), "valid");
  EXPECT_EQ(with_total(10), "INVALID");
}

TEST(Explanations, NameOnlyValuesThatTheWholeHistoryAllows) {
  const std::string cas = Done("cas", "[7 8]");
  EXPECT_TRUE(Has(Checked(Done("write", "1") + cas), "could only have been 1 ("));
  EXPECT_TRUE(Has(Checked(cas), "could only have been the initial one, 0 ("));
  const std::string open =
      Event(1, "invoke", "write", "1") + Done("write", "2") + Event(1, "ok", "write", "1");
  EXPECT_TRUE(Has(Checked(open + Done("write", "3") + cas), "could only have been 3 ("));
  EXPECT_TRUE(Has(Checked(open + cas), "could only have been 1 or 2 ("));
  EXPECT_TRUE(Has(Checked(open + Done("read", "2") + cas), "could only have been 2 ("));
  EXPECT_TRUE(Has(Checked(Done("add", "2") + Done("read", "3")), "could only have been 2 ("));
}

std::string Logged(int second, const std::string& logger, const std::string& event) {
  return "2026-08-03 10:00:0" + std::to_string(second) + ",000{GMT}\tINFO\t[jepsen worker] " +
         logger + ": " + event + '\n';
}

TEST(Logs, LoseNoOperationSilently) {
  const auto op = [](int second, const std::string& process, const std::string& rest,
                     const char* logger = "jepsen.print") {
    return Logged(second, logger, process + "\t:invoke\t" + rest) +
           Logged(second + 1, logger, process + "\t:ok\t" + rest);
  };
  const std::string writes = op(0, "0", ":write\t1") + op(4, "0", ":write\t2");
  EXPECT_EQ(Headline(writes + op(6, "1", ":read\t1")), "INVALID");
  EXPECT_EQ(Headline(writes + op(6, ":final", ":read\t1")), "INVALID");
  EXPECT_EQ(Headline(writes + op(6, "1", ":read\t\"jepsen.util\"")), "INVALID");
  EXPECT_EQ(Headline(writes + " 3 {:valid? true,\n :process 1, :type :ok :f :read}\n"), "valid");
  EXPECT_EQ(Headline(writes + op(6, "1", ":read\t1", "my.logger")),
            "valid, but lines that resemble operations were skipped");
  EXPECT_TRUE(Has(Headline("INFO  jepsen.util - 0 :invoke :cas [nil 1]\n"
                           "INFO  jepsen.util - 0 :fail :cas [nil 1]\n"
                           "INFO  jepsen.util - 0 :invoke :write 1\n"
                           "INFO  jepsen.util - 0 :ok :write 1\n"),
                  "INVALID, but the verdict assumes that each failed cas"));
}

TEST(Logs, KeepTheirOrderIfTheClockIsSetBack) {
  const auto op = [](int second, const std::string& process, const std::string& rest) {
    return Logged(second, "jepsen.util", process + "\t:invoke\t" + rest) +
           Logged(second + 1, "jepsen.util", process + "\t:ok\t" + rest);
  };
  const std::string writes = op(0, "0", ":write\t1") + op(4, "0", ":write\t2");
  const std::string caveat = ", but the verdict relies on ignoring times that go back";
  EXPECT_EQ(Headline(writes + op(2, "1", ":read\t2")), "valid" + caveat);
  EXPECT_EQ(Headline(writes + op(2, "1", ":read\t1")), "INVALID" + caveat);
  EXPECT_EQ(Headline(writes + op(2, "1", ":read\t3") + op(6, "1", ":write\t3")).substr(0, 7),
            "INVALID");
}

TEST(Evidence, IsCheckedRejectedOrReported) {
  const std::string write = Done("write", "1");
  const std::string header = R"({"format":"quorate-history-1","workload":"register"})"
                             "\n";
  // Only a history that the harness recorded must have an end.
  const std::string harness_header =
      R"({"format":"quorate-history-1","workload":"register","args":["test"]})"
      "\n";
  const std::string read = R"("client":0,"f":"read","invoked":5,"returned":6,"type":"ok"})";
  const std::pair<std::string, const char*> cases[] = {
      {Done("write", "nil", "5") + Done("read", "6"), "INVALID"},
      {Done("append", "1") + Done("append", "2") + Done("read", "nil"), "INVALID"},
      {Done("enqueue", "[:a 1]") + Done("dequeue", "[:b nil]", "[:b 1]"), "INVALID"},
      {Done("write", "[:a 1]") + Done("cas", "[:a [1 2]]"), "file: valid"},
      {Done("write", "[:a 1]") + Done("read", "[:b nil]", "[:a 1]"), ":3: expected [key value]"},
      {Event(0, "invoke", "write", "1", ":key 1") + Event(0, "ok", "write", "1", ":key 2"),
       "another key"},
      {Done("txn", "[[:w :x 1] [:inc :x 1]]"), "as each step"},
      {Done("txn", "5"), "as each step"},
      {Done("write", "1", "2"), "but the :value of an :ok was ignored"},
      {write + Event(1, "info", "write", "2"), "but operations with an :info but no :invoke"},
      {write + Event(0, "invoke", "write", "1", ":key 1"), "but operations without a key"},
      {write + Event(1, "invoke", "read", "nil", ":time 1.5"), "but times that are not"},
      {Event(0, "invoke", "write", "1", ":index 5") + Event(0, "ok", "write", "1", ":index 4"),
       "but an :index that contradicts"},
      {Done("txn", "[[:r :x nil]]", "nil"), "but successful reads without a result"},
      {Done("add", "1.5") + Done("read", "0"), "but amounts that are not integers"},
      {Done("append", "1") + Done("read", "\"1\""), "but appended values that are not text"},
      {Done("enqueue", "1") + Done("drain", "nil", "[]"), "but elements that are missing"},
      {Done("acquire", "nil") + Done("use", "1"), "but the uses of the lock"},
      {Done("acquire", ":a") + Done("acquire", ":b"), "but the values of acquisitions"},
      {Done("read", "0") + write, "but the verdict assumes that registers start at 0"},
      {header + '{' + read, "has no \"op\""},
      {harness_header + R"({"op":1,)" + read,
       "without a result were skipped, and the history has no"},
  };
  for (const auto& [text, expected] : cases) {
    const std::string summary = Checked(text);
    EXPECT_TRUE(Has(summary.substr(0, summary.find('\n')), expected)) << text;
  }
  ReadOptions options;
  options.initial = "5";
  EXPECT_TRUE(Has(Headline(Done("enqueue", "1"), options), "but --init was ignored"));
  EXPECT_EQ(Headline(Done("enqueue", "1") + Done("drain", "nil", "[1]")), "valid");
  EXPECT_EQ(Headline(Done("add", "[:a 1]") + Done("add", "[:b 1]")), "valid");
}

}  // namespace
}  // namespace quorate::check::check_evidence_test
