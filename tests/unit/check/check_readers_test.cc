// The readers: every format, and every way in which a file can be wrong.
#include <gtest/gtest.h>

#include <random>

#include "jepsen/check/check.h"
#include "jepsen/check/formats/edn.h"
#include "jepsen/check/formats/json_scanner.h"
#include "tests/unit/check/check_world.h"

namespace quorate::check::check_readers_test {
namespace {

ReadResult Read(std::string_view text, const ReadOptions& options = {}) {
  ByteStream stream(text);
  return ReadStream(stream, "file", options);
}

// The error's text; empty if it could be read.
std::string ErrorOf(std::string_view text, const ReadOptions& options = {}) {
  const ReadResult result = Read(text, options);
  const auto* error = std::get_if<ReadError>(&result);
  return error != nullptr ? error->Show() : std::string();
}

const std::string kHeader = R"({"format":"quorate-history-1","workload":"register","nodes":3})"
                            "\n";

std::string WithOperation(const std::string& line) {
  return kHeader + line + '\n';
}

TEST(Edn, ReadsEachKindOfDatum) {
  const std::string text =
      "nil 17 -3 +4 12N 1.5 :key sym \"a\\n\\\"b\\u00e9\" \\x \\newline [1 [2]] (1 2) #{1} "
      "{:a 1, :b [2 3]} #inst \"2020\" #_ {:gone 1} ; comment\n #jepsen.independent/tuple [1 2] "
      "true";
  ByteStream stream(text);
  EdnReader reader(stream);
  std::vector<Edn> data;
  for (Edn datum; reader.Next(datum);) data.push_back(datum);
  ASSERT_EQ(reader.error(), "");
  ASSERT_EQ(data.size(), 18U);
  EXPECT_EQ(data[0].kind, Edn::Kind::kNothing);
  EXPECT_EQ(data[1].integer, 17);
  EXPECT_EQ(data[2].integer, -3);
  EXPECT_EQ(data[3].integer, 4);
  EXPECT_EQ(data[4].integer, 12);
  EXPECT_EQ(data[5].kind, Edn::Kind::kSymbol);
  EXPECT_TRUE(data[6].Is("key"));
  EXPECT_EQ(data[8].text, "a\n\"b\xc3\xa9");
  EXPECT_EQ(data[9].text, "x");
  EXPECT_EQ(data[10].text, "\n");
  EXPECT_EQ(data[11].items[1].items[0].integer, 2);
  ASSERT_NE(data[14].Find("b"), nullptr);
  EXPECT_EQ(data[14].Find("b")->items.size(), 2U);
  EXPECT_EQ(data[14].Find("c"), nullptr);
  EXPECT_EQ(data[15].text, "2020");
  EXPECT_TRUE(data[16].is_tuple);
}

std::string TextOf(std::string_view edn) {
  ByteStream stream(edn);
  EdnReader reader(stream);
  Edn datum;
  EXPECT_TRUE(reader.Next(datum)) << edn << ": " << reader.error();
  return datum.text;
}

TEST(Edn, AnEscapedCharacterEqualsTheLiteralOne) {
  EXPECT_EQ(TextOf(R"("\ud83d\ude00\uD83D\uDE00\u00e9")"), "\U0001f600\U0001f600\u00e9");
  EXPECT_EQ(TextOf(R"(\u00e9)"), TextOf("\\\u00e9"));
  EXPECT_EQ(TextOf(R"(\u)"), "u");
  EXPECT_EQ(TextOf(R"("\\u00e9")"), R"(\u00e9)");
}

TEST(Edn, ALoneSurrogateEqualsOnlyItself) {
  EXPECT_EQ(TextOf(R"("\ud83d")"), "\xed\xa0\xbd");
  EXPECT_EQ(TextOf(R"("\ud83e\u0041")"), "\xed\xa0\xbe\x41");
  EXPECT_EQ(TextOf(R"("\ude00\ud83d\n")"), "\xed\xb8\x80\xed\xa0\xbd\n");
  EXPECT_EQ(TextOf(R"("\ud83d\ud83d\ude00")"), "\xed\xa0\xbd\U0001f600");
}

TEST(ReadStream, RejectsAZeroByteAnywhere) {
  const std::string edn = "{:process 0, :type :invoke, :f :write, :value 3}\n";
  const std::string log = "INFO  jepsen.util - 0\t:invoke\t:write\t3\n";
  const std::string blank_lines(3'000'000, '\n');  // more than one block
  for (const std::string& start : {kHeader, edn, log}) {
    std::string utf16;
    for (const char c : start) utf16 += {c, '\0'};
    for (const std::string& text : {utf16, "\xff\xfe" + utf16}) {
      EXPECT_TRUE(ErrorOf(text).starts_with(
          "file: line 1 has a zero byte: if the file is UTF-16, convert it with iconv"))
          << ErrorOf(text);
    }
    const std::string error = ErrorOf(start + blank_lines + '\0');
    EXPECT_TRUE(error.starts_with("file: line 3000002 has a zero byte")) << error;
  }
  EXPECT_NE(ErrorOf(std::string("\x1f\x8b\x08\0", 4)).find("compressed"), std::string::npos);
}

TEST(Edn, SaysWhatIsWrong) {
  const std::pair<const char*, const char*> wrong[] = {
      {"[1 2", "truncated: the bracket [ on line 1"},
      {"\"abc", "string on line 1 is not closed"},
      {"{:a}", "a key without a value"},
      {"#", "without a tag"},
      {"\"\\q\"", "unknown escape"},
      {"\"\\u12\"", "four hexadecimal digits"},
      {":", "without a name"},
  };
  for (const auto& [text, message] : wrong) {
    ByteStream stream{std::string_view(text)};
    EdnReader reader(stream);
    Edn datum;
    EXPECT_FALSE(reader.Next(datum)) << text;
    EXPECT_NE(reader.error().find(message), std::string::npos) << text << ": " << reader.error();
  }
  const std::string deep(1000, '[');
  ByteStream stream(deep);
  EdnReader reader(stream);
  Edn datum;
  EXPECT_FALSE(reader.Next(datum));
  EXPECT_NE(reader.error().find("deeper than 64 levels"), std::string::npos);
}

TEST(ReadEdn, TakesVectorsListsAndBareSequences) {
  const std::string events =
      "{:process 0, :type :invoke, :f :write, :value 3 :time 7}\n ; a comment\n"
      "{:process :nemesis, :type :info, :f :kill, :value nil}\n"
      "{:process 0, :type :ok, :f :write, :value 3}\n"
      "{:process 1, :type :invoke, :f :cas, :value [3 4]}";
  for (const std::string& text : {events, '[' + events + ']', '(' + events + ")\n\n"}) {
    const ReadResult result = Read(text);
    ASSERT_TRUE(std::holds_alternative<History>(result)) << std::get<ReadError>(result).Show();
    const History& history = std::get<History>(result);
    ASSERT_EQ(history.operations.size(), 2U);
    EXPECT_EQ(history.model, Model::kRegister);
    EXPECT_TRUE(history.operations[0].ok());
    EXPECT_EQ(history.operations[1].outcome, Outcome::kInfo);
    EXPECT_EQ(history.operations[1].returned, kNever);
  }
}

TEST(ReadEdn, SaysWhatIsWrong) {
  const std::string invoke = "{:process 0, :type :invoke, :f :read, :value nil}\n";
  EXPECT_NE(ErrorOf('[' + invoke).find("is not closed"), std::string::npos);
  EXPECT_NE(ErrorOf(invoke + invoke).find("file:2: process 0 invokes an operation while its read of line 1"),
            std::string::npos);
  EXPECT_NE(ErrorOf("{:process 0, :type :ok, :f :read, :value 1}").find("did not invoke"),
            std::string::npos);
  EXPECT_NE(ErrorOf("{:process 0, :type :odd, :f :read}").find(":odd"), std::string::npos);
  EXPECT_NE(ErrorOf("{:process 0, :type :invoke, :f :dance}").find(":dance"), std::string::npos);
  EXPECT_NE(ErrorOf("{:type :invoke, :f :read}").find("no :process"), std::string::npos);
  EXPECT_NE(ErrorOf("[1 2]").find("expected an operation"), std::string::npos);
  EXPECT_NE(ErrorOf('[' + invoke + "] 7").find("unexpected data after the end"), std::string::npos);
  EXPECT_NE(ErrorOf("{:process 0, :type :invoke, :f :cas, :value 1}").find("[old new]"),
            std::string::npos);
}

// What a model does not know it could only call right, whatever was answered.
TEST(Models, RefuseWhatTheyDoNotKnow) {
  const auto read = [](const std::string& result) {
    return "{:process 1, :type :invoke, :f :read}\n{:process 1, :type :ok, :f :read, :value " +
           result + "}\n";
  };
  const auto begun = [](const std::string& f, const std::string& value) {
    return "{:process 0, :type :invoke, :f :" + f + ", :value " + value + "}\n";
  };
  const std::vector<std::pair<std::string, std::string>> histories = {
      {"register", begun("write", "1") + read("2")},
      {"append", begun("append", "\"a\"") + read("\"b\"")},
      {"counter", begun("add", "1") + read("2")},
      {"set", begun("add", "1") + read("[2]")},
      {"bank", begun("transfer", "[1 2 3]") + read("{1 2}")},
      {"lock", begun("acquire", "nil")},
      {"multi-register", begun("txn", "[[:w 1 2]]")},
      {"queue", begun("enqueue", "1")},
  };
  for (const auto& [own, history] : histories) {
    for (const auto& [other, unused] : histories) {
      ReadOptions options;
      options.model = ModelNamed(other);
      const std::string error = ErrorOf(history, options);
      if (own == other) {
        EXPECT_EQ(error, "");
      } else {
        EXPECT_NE(error.find("the model " + other + " does not support "),
                  std::string::npos)
            << own << " as " << other << ": " << error;
        EXPECT_TRUE(error.ends_with(": use --model " + own)) << error;
      }
    }
  }
  EXPECT_NE(ErrorOf(begun("write", "1") + "{:process 2, :type :invoke, :f :add, :value 1}")
                .find("no model supports all operations"),
            std::string::npos);
}

// They may be of a register, a counter, a set...
TEST(Models, AreNotGuessedFromReadsAlone) {
  const std::string read =
      "{:process 1, :type :invoke, :f :read}\n{:process 1, :type :ok, :f :read, :value 0}\n";
  EXPECT_NE(ErrorOf(read).find("use --model with one of register"), std::string::npos);
  ReadOptions options;
  options.model = Model::kRegister;
  EXPECT_EQ(ErrorOf(read, options), "");
}

// Whether the text is a history, and one that is in order.
Verdict VerdictOf(std::string_view text) {
  ReadResult result = Read(text);
  if (auto* history = std::get_if<History>(&result)) return Check(*history, {}).verdict();
  ADD_FAILURE() << std::get<ReadError>(result).Show() << " in\n" << text;
  return Verdict::kUnknown;
}

std::string Replaced(std::string text, std::string_view from, std::string_view to) {
  text.replace(text.rfind(from), from.size(), to);
  return text;
}

// Each ends with an answer in which a 7 is right, and an 8 is not.
TEST(Events, AreTakenAsOthersWriteThem) {
  const std::pair<const char*, std::string> ways[] = {
      {"named processes",
       "{:process :w, :type :invoke, :f :write, :value 7}\n"
       "{:process :w, :type :ok, :f :write, :value 7}\n"
       "{:process :nemesis, :type :info, :f :read, :value nil}\n"
       "{:process \"r\", :type :invoke, :f :read, :value nil}\n"
       "{:process \"r\", :type :ok, :f :read, :value 7}\n"},
      {"records and objects",
       "#jepsen.history.Op{:index 0, :process 0, :type :invoke, :f :write, :value 7}\n"
       "#jepsen.history.Op{:process 0, :type :ok, :f :write, :error #object[a.B 0x1 \"b\"]}\n"
       "#jepsen.history.Op{:process 0, :type :invoke, :f :read}\n"
       "#jepsen.history.Op{:process 0, :type :ok, :f :read, :value 7}\n"},
      {"keys in values, without a tag",
       "{:process 0, :type :invoke, :f :write, :value [\"a\" 6]}\n"
       "{:process 0, :type :ok, :f :write, :value [\"a\" 6]}\n"
       "{:process 0, :type :invoke, :f :cas, :value [\"a\" 6 7]}\n"
       "{:process 0, :type :ok, :f :cas, :value [\"a\" 6 7]}\n"
       "{:process 0, :type :invoke, :f :cas, :value [\"b\" [0 6]]}\n"
       "{:process 0, :type :ok, :f :cas, :value [\"b\" [0 6]]}\n"
       "{:process 0, :type :invoke, :f :read, :value [\"a\" nil]}\n"
       "{:process 0, :type :ok, :f :read, :value [\"a\" 7]}\n"},
      {"keyed counters",
       "{:process 0, :type :invoke, :f :add, :value [\"a\" 7]}\n"
       "{:process 0, :type :ok, :f :add, :value [\"a\" 7]}\n"
       "{:process 0, :type :invoke, :f :read, :value [\"a\" nil]}\n"
       "{:process 0, :type :ok, :f :read, :value [\"a\" 7]}\n"},
      {"transactions under other names",
       "{:process 0, :type :invoke, :f :write, :value [[:w 1 7]]}\n"
       "{:process 0, :type :info, :f :write, :value [[:w 1 7]]}\n"
       "{:process 1, :type :invoke, :f :read, :value [[:r 2 nil] [:r 1 nil]]}\n"
       "{:process 1, :type :ok, :f :read, :value [[:r 2 nil] [:r 1 7]]}\n"},
      {"transactions on lists",
       "{:process 0, :type :invoke, :f :txn, :value [[:append 1 6]]}\n"
       "{:process 0, :type :ok, :f :txn, :value [[:append 1 6]]}\n"
       "{:process 1, :type :invoke, :f :txn, :value [[:append 1 7] [:r 1 nil]]}\n"
       "{:process 1, :type :ok, :f :txn, :value [[:append 1 7] [:r 1 [6 7]]]}\n"},
      {"a bank of numbered accounts",
       "{:process 0, :type :invoke, :f :read}\n"
       "{:process 0, :type :ok, :f :read, :value {0 10, 1 4}}\n"
       "{:process 0, :type :invoke, :f :transfer, :value {:from 0, :to 1, :amount 3}}\n"
       "{:process 0, :type :ok, :f :transfer, :value {:from 0, :to 1, :amount 3}}\n"
       "{:process 0, :type :invoke, :f :read}\n"
       "{:process 0, :type :ok, :f :read, :value {0 7, 1 7}}\n"},
      {"transactions on independent lists, without a tag",
       "{:process 0, :type :invoke, :f :txn, :value [1 [[:append :x 6]]]}\n"
       "{:process 0, :type :ok, :f :txn, :value [1 [[:append :x 6]]]}\n"
       "{:process 0, :type :invoke, :f :txn, :value [2 [[:append :x 7] [:r :x nil]]]}\n"
       "{:process 0, :type :ok, :f :txn, :value [2 [[:append :x 7] [:r :x [7]]]]}\n"},
      {"Elle's, which need not say more",
       "{:index 0 :type :invoke :value [[:append 255 7] [:r 253 nil]]}\n"
       "{:index 1 :type :ok :value [[:append 255 7] [:r 253 []]]}\n"
       "{:index 2 :type :invoke :value [[:r 255 nil]]}\n"
       "{:index 3 :type :ok :value [[:r 255 [7]]]}\n"},
      {"JSON transactions", R"({"process":0,"type":"invoke","f":"txn","value":[["w",1,7]]})"
                            "\n"
                            R"({"process":0,"type":"ok","f":"txn","value":[["w",1,7]]})"
                            "\n"
                            R"({"process":0,"type":"invoke","f":"txn","value":[["r",1,null]]})"
                            "\n"
                            R"({"process":0,"type":"ok","f":"txn","value":[["r",1,7]]})"},
      {"appends to lists that are no transactions",
       "{:process 0, :type :invoke, :f :append, :value 6}\n"
       "{:process 0, :type :ok, :f :append, :value 6}\n"
       "{:process 0, :type :invoke, :f :append, :value 7}\n"
       "{:process 0, :type :ok, :f :append, :value 7}\n"
       "{:process 0, :type :invoke, :f :read}\n"
       "{:process 0, :type :ok, :f :read, :value [6 7]}\n"},
      {"a JSON bank",
       R"({"process":0,"type":"invoke","f":"read"})"
       "\n"
       R"({"process":0,"type":"ok","f":"read","value":{"0":10,"1":4}})"
       "\n"
       R"({"process":0,"type":"invoke","f":"transfer","value":{"from":0,"to":1,"amount":3}})"
       "\n"
       R"({"process":0,"type":"ok","f":"transfer","value":{"from":0,"to":1,"amount":3}})"
       "\n"
       R"({"process":0,"type":"invoke","f":"read"})"
       "\n"
       R"({"process":0,"type":"ok","f":"read","value":{"0":7,"1":7}})"},
      {"gets and puts of numbers",
       "{:process 0, :type :invoke, :f :get, :key 1}\n"
       "{:process 0, :type :ok, :f :get, :key 1, :value nil}\n"
       "{:process 0, :type :invoke, :f :put, :key 1, :value 7}\n"
       "{:process 0, :type :ok, :f :put, :key 1, :value 7}\n"
       "{:process 0, :type :invoke, :f :get, :key 1}\n"
       "{:process 0, :type :ok, :f :get, :key 1, :value 7}\n"},
      {"a queue that is drained",
       "{:process 0, :type :invoke, :f :enqueue, :value 6}\n"
       "{:process 0, :type :ok, :f :enqueue, :value 6}\n"
       "{:process 0, :type :invoke, :f :enqueue, :value 7}\n"
       "{:process 1, :type :invoke, :f :drain}\n"
       "{:process 1, :type :ok, :f :drain, :value [6 7]}\n"},
      {"a queue",
       "{:process 0, :type :invoke, :f :enqueue, :value 7}\n"
       "{:process 1, :type :invoke, :f :dequeue}\n"
       "{:process 1, :type :ok, :f :dequeue, :value 7}\n"},
      {"JSON lines", R"({"process":0,"type":"invoke","f":"write","value":7,"time":1})"
                     "\n"
                     R"({"process":0,"type":"ok","f":"write","value":7})"
                     "\n"
                     R"({"process":1,"type":"invoke","f":"read","value":null})"
                     "\n"
                     R"({"process":1,"type":"ok","f":"read","value":7})"},
      {"a JSON array",
       R"([ {"process" : 0, "type":"invoke", "f":"write", "value":7},
            {"process":0, "type":"ok", "f":"write", "value":7},
            {"process":1, "type":"invoke", "f":"read", "value":null},
            {"process":1, "type":"ok", "f":"read", "value":7} ])"},
      {"history.txt",
       "3\t:info\t:start\tnil\n0\t:invoke\t:write\t7\n:nemesis\t:info\t:start\tnil\n0\t:ok\t:"
       "write\t7\n"
       "1\t:invoke\t:read\tnil\n1\t:ok\t:read\t7\n"},
      {"a log among others' lines",
       "\nlein test jepsen.system.etcd-test\nINFO  jepsen.core - Worker 2 starting\n"
       "INFO  jepsen.util - 0\t:invoke\t:write\t7\t:hint 0\n"
       "INFO  jepsen.util - 0\t:ok\t:write\t7\t:hint 3\n"
       "INFO  jepsen.util - :nemesis\t:info\t:start\t\"Cut off {:n3 #{:n4}}\"\n"
       "INFO  jepsen.util - 0\t:invoke\t:read\tnil\n"
       "INFO  jepsen.util - 0\t:ok\t:read\t7\n"},
      {"a log of today",
       "2021-03-01 12:00:00,003{GMT}\tINFO\t[main] jepsen.core: Running test {:nodes [\"n1\"]}\n"
       "2021-03-01 12:00:00,123{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:invoke\t:write\t7\n"
       "2021-03-01 12:00:00,124{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:ok\t:write\t7\n"
       "2021-03-01 12:00:01,123{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:invoke\t:read\tnil\n"
       "2021-03-01 12:00:01,124{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:ok\t:read\t7\n"},
  };
  for (const auto& [name, text] : ways) {
    EXPECT_EQ(VerdictOf(text), Verdict::kValid) << name;
    EXPECT_EQ(VerdictOf(Replaced(text, "7", "8")), Verdict::kInvalid) << name;
  }
}

TEST(ReadLog, TakesTabsAndSpaces) {
  const ReadResult result = Read(
      "INFO  jepsen.util - 0\t:invoke\t:read\tnil\n"
      "INFO  jepsen.util - 1   :invoke :cas    [1 2]\n"
      "INFO  jepsen.util - 0\t:fail\t:read\t:timed-out\n"
      "INFO  jepsen.util - 1   :fail   :cas    [1 2]\n"
      "INFO  jepsen.util - 2 :invoke :write 4\n"
      "INFO  jepsen.util - 2 :info :write :timed-out\n");
  ASSERT_TRUE(std::holds_alternative<History>(result)) << std::get<ReadError>(result).Show();
  const History& history = std::get<History>(result);
  ASSERT_EQ(history.operations.size(), 3U);
  EXPECT_FALSE(history.operations[0].compared_unequal);
  EXPECT_TRUE(history.operations[1].compared_unequal);
  EXPECT_EQ(history.operations[2].returned, kNever);
}

TEST(ReadLog, SaysWhatIsWrong) {
  EXPECT_NE(ErrorOf("INFO  jepsen.util - 0\t:invoke\t:read").find("file:1: expected <process>"),
            std::string::npos);
  EXPECT_NE(ErrorOf("INFO  jepsen.util - 0 :invoke :read nil\nINFO  jep").find("file:2"),
            std::string::npos);
  EXPECT_NE(ErrorOf("INFO  jepsen.util - 0 :invoke :write [1").find("is not closed"),
            std::string::npos);
  EXPECT_NE(ErrorOf("INFO  jepsen.core - Worker 2 starting\n").find("no operations"),
            std::string::npos);
  EXPECT_NE(ErrorOf("INFO  jepsen.util - 0 :ok :write 1").find("did not invoke"),
            std::string::npos);
}

TEST(ReadQuorate, ReadsAllFields) {
  const ReadResult result = Read(WithOperation(
      R"({"op":812,"client":3,"f":"read","key":"k\u00e9","invoked":1200345,"returned":1201000,)"
      R"("type":"ok","result":"v7","revision":790,"level":"bounded","max_age_us":200000,"max_lag":2,)"
      R"("min_index":5,"on_unmet":"refuse","node":3,"odd":{"a":[1,{"b":null}]},"session":null,)"
      R"("certificate":{"node":3,"term":7,"index":1093,"entry_term":6,"incarnation":"9f",)"
      R"("age_us":118000,"lag":1,"basis":"anchor","fresh_index":1090,"via_leader":false}})"
      "\n"
      R"({"fault":"isolate","id":4,"at":5,"until":9,"nodes":[2],"detail":"d"})"
      "\n"
      R"({"links":[[1,2,"cut"]],"at":5})"
      "\n"
      R"({"sample":1,"at":5,"role":"down"})"
      "\n"
      R"({"end":60})"));
  ASSERT_TRUE(std::holds_alternative<History>(result)) << std::get<ReadError>(result).Show();
  const History& history = std::get<History>(result);
  ASSERT_EQ(history.operations.size(), 1U);
  const Operation& op = history.operations[0];
  EXPECT_EQ(op.number, 812U);
  EXPECT_EQ(history.values.text(op.key), "k\xc3\xa9");
  EXPECT_EQ(op.level, Level::kBounded);
  EXPECT_EQ(op.on_unmet, OnUnmet::kRefuse);
  EXPECT_EQ(op.max_lag, 2U);
  EXPECT_EQ(op.certificate.index, 1093U);
  EXPECT_EQ(op.certificate.entry_term, 6U);
  EXPECT_EQ(op.certificate.age_us, 118'000U);
  EXPECT_EQ(op.certificate.basis, Basis::kAnchor);
  ASSERT_EQ(history.faults.size(), 1U);
  EXPECT_EQ(history.faults[0].nodes, std::vector<std::uint32_t>{2});
  EXPECT_EQ(history.end, 60);
  EXPECT_EQ(history.nodes, 3U);
}

TEST(ReadQuorate, SaysWhatIsWrongAndWhere) {
  const std::string good = R"({"op":1,"client":0,"f":"read","invoked":5,"returned":6,"type":"ok"})";
  const std::pair<std::string, const char*> wrong[] = {
      {"{\"op\":1}\n", "file:1: expected the header"},
      {"{\"format\":\"other\"}\n", "quorate-history-1"},
      {WithOperation("{\"op\":1,"), "file:2: expected"},
      {kHeader + good.substr(0, 40), "truncated"},
      {WithOperation(good + '\n' + good), "two operations have the number 1"},
      {WithOperation(R"({"op":1,"client":0,"f":"walk","invoked":5,"type":"ok"})"), "one of read"},
      {WithOperation(R"({"op":1,"client":0,"f":"read","invoked":5,"type":"odd"})"),
       "ok, fail or info"},
      {WithOperation(R"({"op":1,"client":0,"f":"read","invoked":5,"type":"ok"})"),
       "no \"returned\""},
      {WithOperation(R"({"op":1,"client":0,"f":"read","invoked":5,"returned":4,"type":"ok"})"),
       "returned before it was invoked"},
      {WithOperation(R"({"op":1,"f":"read","invoked":5,"type":"info"})"), "no \"client\""},
      {WithOperation(R"({"op":-1,"client":0})"), "a non-negative number"},
      {WithOperation(R"({"op":99999999999999999999,"client":0})"), "below 2^64"},
      {WithOperation(R"({"op":1.5,"client":0})"), "a whole number"},
      {WithOperation(R"({"op":1,"client":0,"f":"cas","value":7,"invoked":5,"type":"info"})"),
       "[old, new]"},
      {WithOperation(R"({"op":1,"x":)" + std::string(100, '[')), "less nesting"},
      {WithOperation(R"({"op":1,"key":"\q"})"), "valid escapes"},
      {WithOperation(good + " x"), "the end of the line"},
      {kHeader + kHeader, "unexpected second header"},
      {"", "empty"},
      {" \n\n", "empty"},
      {"hello", "neither"},
      {"\x1f\x8b\b", "compressed"},
      {R"({"format":"quorate-history-1","workload":"chess"})", "use --model"},
  };
  for (const auto& [text, message] : wrong) {
    EXPECT_NE(ErrorOf(text).find(message), std::string::npos) << text << ": " << ErrorOf(text);
  }
  ReadOptions few;
  few.max_operations = 0;
  EXPECT_NE(ErrorOf(WithOperation(good), few).find("--max-operations"), std::string::npos);
}

TEST(ReadQuorate, ReadsBackWhatWasWritten) {
  std::mt19937_64 random(5);
  WorldOptions options;
  options.operations = 200;
  const History history = SimulatedHistory(options, random);
  const std::string text = ToJsonLines(history);
  const ReadResult result = Read(text);
  ASSERT_TRUE(std::holds_alternative<History>(result)) << std::get<ReadError>(result).Show();
  EXPECT_EQ(ToJsonLines(std::get<History>(result)), text);
}

// Whatever the bytes are, there is an error or a report; under sanitizers this says more.

// A few bytes changed, removed, repeated or cut off.
std::string Spoilt(std::string text, std::mt19937_64& random) {
  static constexpr std::string_view kBytes = "{}[]()\"\\:,;# \n\t0129-eN\xff\x80";
  const auto any = [&](std::size_t limit) {
    return static_cast<std::size_t>(random() % (limit + 1));
  };
  for (std::size_t changes = 1 + any(4); changes > 0 && !text.empty(); --changes) {
    const std::size_t at = any(text.size() - 1);
    switch (random() % 6) {
      case 0:
        text[at] = kBytes[any(kBytes.size() - 1)];
        break;
      case 1:
        text[at] = static_cast<char>(random());
        break;
      case 2:
        text.erase(at, any(20));
        break;
      case 3:
        text.insert(at, text.substr(any(text.size() - 1), any(60)));
        break;
      case 4:
        text.insert(at, random() % 2 == 0 ? "18446744073709551615" : "-9223372036854775808");
        break;
      default:
        if (random() % 4 == 0) text.resize(at);
    }
  }
  return text;
}

// Whether it was a history.
bool ReadAndCheck(const std::string& text, const ReadOptions& options) {
  ReadResult result = Read(text, options);
  if (auto* error = std::get_if<ReadError>(&result)) {
    EXPECT_FALSE(error->message.empty());
    return false;
  }
  CheckOptions check;
  check.always_black_box = true;
  check.time_limit = std::chrono::milliseconds(2);
  const Report report = Check(std::get<History>(result), check);
  EXPECT_FALSE(ToJson(report).empty());
  EXPECT_FALSE(Summary(report).empty());
  return true;
}

std::vector<std::string> Seeds() {
  std::mt19937_64 random(11);
  WorldOptions options;
  options.operations = 12;
  std::vector<std::string> seeds;
  for (const Model model : {Model::kRegister, Model::kAppend, Model::kCounter}) {
    options.model = model;
    seeds.push_back(ToJsonLines(SimulatedHistory(options, random)));
  }
  const std::pair<std::string, std::string> more[] = {
      {"bank",
       R"({"op":1,"client":0,"f":"transfer","value":["a","b",2],"invoked":1,"returned":2,"type":"ok","revision":1})"
       "\n"
       R"({"op":2,"client":0,"f":"read","result":{"a":3,"b":7},"invoked":3,"returned":4,"type":"ok","certificate":{"index":1}})"},
      {"register",
       R"({"op":3,"client":0,"f":"cas","value":[1,2],"invoked":5,"returned":6,"type":"fail","error":{"code":"COMPARE_FAILED","have":1}})"
       "\n"
       R"({"op":8,"client":0,"f":"read","level":"bounded","max_age_us":5,"node":2,"invoked":15,"returned":16,"type":"fail",)"
       R"("error":{"code":"STALE","class":"not_executed","have":1,"want":2,"age_us":3}})"},
      {"lock",
       R"({"op":4,"client":0,"f":"acquire","result":7,"invoked":7,"returned":8,"type":"ok","revision":7})"
       "\n"
       R"({"op":5,"client":0,"f":"release","invoked":9,"returned":10,"type":"ok","revision":8})"
       "\n"
       R"({"op":6,"client":0,"f":"use","value":7,"invoked":11,"returned":12,"type":"ok"})"},
      {"set",
       R"({"op":7,"client":0,"f":"add","value":7,"invoked":13,"returned":14,"type":"ok","revision":9})"}};
  for (const auto& [workload, operations] : more) {
    seeds.push_back(R"({"format":"quorate-history-1","workload":")" + workload + "\"}\n" +
                    operations +
                    R"(
{"fault":"isolate","id":4,"at":5,"until":9,"nodes":[2]}
{"end":60}
)");
  }
  seeds.push_back(
      "[{:process 0, :type :invoke, :f :write, :value 3 :time 7}\n"
      "{:process 0, :type :ok, :f :write, :value #jepsen.independent/tuple [1 [2 \"a\\u00e9\"]]}\n"
      "{:process 1, :type :invoke, :f :txn, :value [[:read :x nil] [:write :y 1]]}\n"
      "{:process 1, :type :ok, :f :txn, :value [[:read :x 1] [:write :y 1]]} #_ {:a #{1 2}} ; "
      "end\n]");
  seeds.push_back(
      "INFO  jepsen.util - 0\t:invoke\t:read\tnil\nINFO  jepsen.util - 1   :invoke :cas    [1 2]\n"
      "INFO  jepsen.util - 0\t:ok\t:read\t1\nINFO  jepsen.util - 1   :fail   :cas    [1 2]\n");
  seeds.push_back(
      "{:process 0, :type :invoke, :f :enqueue, :value 3}\n"
      "{:process :a, :type :invoke, :f :dequeue}\n{:process 0, :type :info, :f :enqueue}\n"
      "{:process :a, :type :ok, :f :dequeue, :value 3}\n");
  seeds.push_back(
      R"([{"process":0,"type":"invoke","f":"add","value":3},{"process":1,"type":"invoke","f":"read"},)"
      R"({"process":0,"type":"ok","f":"add","value":3},{"process":1,"type":"ok","f":"read","value":[3]}])");
  return seeds;
}

TEST(AnyBytes, AreRefusedOrChecked) {
  std::mt19937_64 random(13);
  const std::vector<std::string> seeds = Seeds();
  const Model models[] = {Model::kUnknown, Model::kRegister, Model::kAppend,
                          Model::kCounter, Model::kSet,      Model::kBank,
                          Model::kLock,    Model::kKv,       Model::kMultiRegister,
                          Model::kQueue,   Model::kFifoQueue};
  int read = 0;
  int refused = 0;
  for (int i = 0; i < 6000; ++i) {
    ReadOptions options;
    // Most do not know the operations.
    if (random() % 2 == 0) options.model = models[random() % std::size(models)];
    ++(ReadAndCheck(Spoilt(seeds[random() % seeds.size()], random), options) ? read : refused);
  }
  // Else it would only ever test the first error, or none.
  EXPECT_GT(read, 300);
  EXPECT_GT(refused, 300);
}

TEST(AnyBytes, NoiseIsNoHistory) {
  std::mt19937_64 random(17);
  for (int i = 0; i < 2000; ++i) {
    std::string text(random() % 200, '\0');
    for (char& byte : text) byte = static_cast<char>(random());
    if (random() % 2 == 0) text.insert(0, i % 3 == 0 ? "{" : i % 3 == 1 ? "[" : "INFO ");
    ReadResult result = Read(text);
    EXPECT_TRUE(std::holds_alternative<ReadError>(result)) << i;
  }
}

TEST(AnyBytes, EveryTruncationIsRefusedOrShorter) {
  for (const std::string& seed : Seeds()) {
    for (std::size_t length = 0; length < seed.size(); ++length)
      ReadAndCheck(seed.substr(0, length), {});
  }
}

TEST(Files, ThatCannotBeOpenedAreNamed) {
  for (const char* path : {"/nonexistent/history", "/"}) {
    const ReadResult result = ReadFile(path, {});
    ASSERT_TRUE(std::holds_alternative<ReadError>(result));
    EXPECT_EQ(std::get<ReadError>(result).kind, ReadError::Kind::kCannotOpen);
    EXPECT_TRUE(std::get<ReadError>(result).Show().starts_with(path));
  }
}

TEST(ByteStream, GivesLinesOfAnyLength) {
  const std::string text = std::string(3'000'000, 'a') + "\n\nb";
  ByteStream stream(text);
  std::string_view line;
  ASSERT_TRUE(stream.Line(line));
  EXPECT_EQ(line.size(), 3'000'000U);
  ASSERT_TRUE(stream.Line(line));
  EXPECT_EQ(line, "");
  ASSERT_TRUE(stream.Line(line));
  EXPECT_EQ(line, "b");
  EXPECT_FALSE(stream.line_was_ended());
  EXPECT_FALSE(stream.Line(line));
  EXPECT_EQ(stream.error(), "");
}

}  // namespace
}  // namespace quorate::check::check_readers_test
