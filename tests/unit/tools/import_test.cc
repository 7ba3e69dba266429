// Tests the formats that `quorate import` reads, in the variants that people and other stores
// write.
#include <gtest/gtest.h>

#include <map>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "src/format/escape.h"
#include "tests/unit/tools/import_reading.h"
#include "tools/import/format.h"

namespace quorate::tools::import_test {
namespace {

using namespace std::string_literals;

TEST(Import, SaysAtWhichLineARecordBegins) {
  using Lines = std::vector<std::uint64_t>;
  EXPECT_EQ(Read("\nPackage: a\nVersion: 1\n\n\nPackage: b\n", "debian").lines, (Lines{2, 6}));
  EXPECT_EQ(Read("a\t1\nnonsense\n\nb\t2\n", "lines").lines, (Lines{1, 4}));
  EXPECT_EQ(Read("a,1\n\"b\",\"x\ny\"\nc,3\n").lines, (Lines{1, 2, 4}));
  EXPECT_EQ(Read("key,value\na,1\n").lines, (Lines{0})) << "without its header it is another table";
}

TEST(Import, Stanzas) {
  const ImportResult reading = Read(
      "\n\nPackage: alpha\nVersion: 1\nDescription: a\n continued\n\n\nVersion: 2\nPackage:   beta "
      "\r\n\nArchitecture: none\n\nPackage: gamma");
  EXPECT_EQ(reading.records,
            (Pairs{{"alpha", "Package: alpha\nVersion: 1\nDescription: a\n continued\n"},
                   {"beta", "Version: 2\nPackage:   beta \n"},
                   {"gamma", "Package: gamma\n"}}));
  EXPECT_EQ(reading.skipped, 1u);
  EXPECT_TRUE(Contains(reading.first_problem, "has no Package field"));
}

TEST(Import, TheLargestStanzaFitsAndOneByteMoreDoesNot) {
  const std::string head = "Package: big\n";
  const std::string fits = head + std::string((1536 << 10) - head.size() - 1, 'x') + "\n";
  EXPECT_EQ(Read(fits, "debian").records, (Pairs{{"big", fits}}));
  const ImportResult bad =
      Read(head + std::string(1536 << 10, 'x') + "\n\nPackage: next\n", "debian");
  EXPECT_EQ(bad.records, (Pairs{{"next", "Package: next\n"}}));
  EXPECT_TRUE(Contains(bad.first_problem, "1572864"));
}

TEST(Import, Lines) {
  const ImportResult reading =
      Read("a\t1\nb\ttwo\\nlines\\t\\x00\\\\\nno tab\n\t no key\nc\t\n", "lines");
  EXPECT_EQ(reading.records, (Pairs{{"a", "1"}, {"b", "two\nlines\t\0\\"s}, {"c", ""}}));
  EXPECT_EQ(reading.skipped, 2u);
  EXPECT_EQ(reading.first_problem, "line 3: no tab between key and value");
}

TEST(Import, LinesThatScanDoesNotWriteAreNotGuessed) {
  for (const char* text : {"path\tC:\\Users\n", "b\t\"say \"\"hi\"\"\"\na\t1\n", "a\tb\tc\n",
                           "a\tM\xfc\n", "\"a\"\t\"b\"\n"}) {
    const ImportResult guessed = Read(text);
    EXPECT_TRUE(guessed.records.empty()) << text;
    EXPECT_TRUE(Contains(guessed.failure, "--format lines")) << guessed.failure;
    EXPECT_FALSE(Read(text, "lines").records.empty()) << text;
  }
  EXPECT_EQ(Read("path\tC:\\Users\n", "tsv").records, (Pairs{{"path", "C:\\Users"}}));
  EXPECT_TRUE(Contains(Read("a\tM\xfc\n", "lines").doubt, "not UTF-8 (0xFC)"));
  EXPECT_TRUE(Contains(Read("path\tC:\\Users\n", "lines").doubt, "--format tsv"));
}

TEST(Import, WhatScanPrintsIsReadBackWithoutAFormat) {
  std::mt19937_64 random(9);
  std::map<std::string, std::string> records = {{"\"quoted\"", "\"say \"\"hi\"\"\""},
                                                {"a", "\"open"}};
  for (int i = 0; i < 500; ++i) {
    const auto bytes = [&](std::size_t size) {
      std::string text(size, '\0');
      for (char& byte : text) {
        byte = static_cast<char>(random() % 3 ? "\"\\,;\t\r\n a\xef\xbb\xbf"[random() % 12]
                                              : random());
      }
      return text;
    };
    records[bytes(1 + random() % 5)] = bytes(random() % 9);
  }
  std::string printed;
  for (const auto& [key, value] : records) printed += Escape(key) + '\t' + Escape(value) + '\n';
  const ImportResult reading = Read(printed);
  EXPECT_EQ(reading.failure, "");
  EXPECT_EQ(reading.records, Pairs(records.begin(), records.end()));
}

TEST(Import, TablesOfEverySpellingAreTheSame) {
  const Pairs right = {{"user/1", "M\u00fcller, Anna"}, {"user/2", "two\nlines; \"quoted\""}};
  const std::string cells = "\"two\nlines; \"\"quoted\"\"\"";
  for (const std::string& text : {
           "key,value\nuser/1,\"M\u00fcller, Anna\"\nuser/2," + cells + "\n",
           "KEY;Value \r\nuser/1;M\u00fcller, Anna\r\nuser/2;" + cells + "\r\n",
           "Value\tKey\nM\u00fcller, Anna\tuser/1\n" + cells + "\tuser/2",
           "People\n\nkey,note,value\nuser/1,,\"M\u00fcller, Anna\"\n,,\nuser/2,x," + cells + "\n",
           "sep=;\nkey;value;\nuser/1;M\u00fcller, Anna;\nuser/2;" + cells + ";\n",
           "\"key\", \"value\"\n\"user/1\", \"M\u00fcller, Anna\"\n\"user/2\", " + cells + "\n",
           "key , value \nuser/1 , \"M\u00fcller, Anna\" \nuser/2 , " + cells + "\n",
           "user/1;M\u00fcller, Anna\nuser/2;" + cells + "\n",
           "key;value\ruser/1;M\u00fcller, Anna\ruser/2;" + cells + "\r",
           "user/1; M\u00fcller, Anna\n  \nuser/2; " + cells + "\n",
       }) {
    const ImportResult reading = Read(text);
    EXPECT_EQ(reading.records, right) << text << reading.failure;
    EXPECT_EQ(reading.skipped, 0u) << text;
  }
}

TEST(Import, TablesInDoubtAreRefusedWithWhatToSay) {
  const ImportResult both = Read("a;1,5\nb;2,5\n");
  EXPECT_TRUE(both.records.empty());
  EXPECT_TRUE(Contains(both.failure, "--separator ','")) << both.failure;
  const ImportResult unquoted = Read("key,value\nuser/1,M\u00fcller, Anna\nuser/2,x\n");
  EXPECT_EQ(unquoted.records, (Pairs{{"user/2", "x"}}));
  EXPECT_TRUE(Contains(unquoted.first_problem, "line 2: more cells"));
  EXPECT_EQ(Read("a;1,5\nb;2,5\n", "csv", {.separator = ';'}).records,
            (Pairs{{"a", "1,5"}, {"b", "2,5"}}));
  EXPECT_TRUE(Contains(Read("a,b,c\nd,e,f\n", "csv").failure, "key and value"));
  EXPECT_TRUE(Contains(Read("Key;Wert\na;1\n", "csv").failure, "key and value"));
  EXPECT_TRUE(Contains(Read("key,value\na,\"open\n").failure, "not closed"));
  const ImportResult swallowed = Read("key,value\na,\"open\nb,\"2\"\nc,3\n");
  EXPECT_TRUE(swallowed.records.empty());
  EXPECT_TRUE(Contains(swallowed.failure, "line 2: unexpected text after")) << swallowed.failure;
  const ImportResult title = Read("By Anna, Berlin\nkey,value\na,1\n");
  EXPECT_TRUE(Contains(title.failure, "line 2: found the header")) << title.failure;
  EXPECT_EQ(Read("key,value\nBy Anna,Berlin\nkey,value\n").records.size(), 2u);
  EXPECT_TRUE(Contains(Read("key,value\na,M\xfcller\n").failure, "iconv"));
  const ImportResult endless = Read("key,value\na,\"" + std::string(9 << 20, 'x'), "csv");
  EXPECT_TRUE(Contains(endless.failure, "8 MiB")) << endless.failure;
}

TEST(Import, JsonLines) {
  const ImportResult reading = Read(
      "{\"key\":\"a\",\"value\":\"1\"}\n{\"key\":\"b\",\"value_base64\":\"AP8K\"}\n17\n{\"key\":5,"
      "\"value\":\"x\"}\n{oops\n{\"key\":\"c\",\"value\":{\"x\": [1, 2.50, {}], \"y\":null}}\n",
      "jsonl");
  EXPECT_EQ(reading.records,
            (Pairs{{"a", "1"}, {"b", "\0\xff\n"s}, {"c", "{\"x\":[1,2.50,{}],\"y\":null}"}}));
  EXPECT_EQ(reading.skipped, 3u);
  EXPECT_EQ(reading.lines, (std::vector<std::uint64_t>{1, 2, 6}));
}

TEST(Import, JsonOfEveryShape) {
  const Pairs right = {{"a", "1"}, {"b", "true"}};
  for (const char* text : {
           R"([{"key":"a","value":"1"},{"value":true,"key":"b"}])",
           "{\n \"a\": \"1\",\n \"b\": true\n}\n",
           "{\n  \"key\": \"a\",\n  \"value\": \"1\"\n}\n{\n  \"key\": \"b\",\n  \"value\": "
           "true\n}",
           "{\"key\":\"a\",\"value\":1,\"id\":7}\r\n\r\n{\"key\":\"b\",\"value\":true}\r\n",
       }) {
    const ImportResult reading = Read(text);
    EXPECT_EQ(reading.records, right) << text << reading.failure;
  }
  EXPECT_TRUE(Contains(Read(R"([{"id":1,"name":"x"}])").failure, "id, name"));
  EXPECT_TRUE(Contains(Read("{\"id\":1}\n{\"id\":2}\n").failure, "jq"));
  EXPECT_TRUE(Contains(Read("[{\"key\":\"a\",\"value\":\"1\"},").failure, "end of input"));
  EXPECT_TRUE(Read("[]").failure.empty());
}

TEST(Import, JsonHasLimits) {
  const ImportResult deep = Read("{\"a\":" + std::string(2000, '['));
  EXPECT_TRUE(Contains(deep.failure, "1000 levels")) << deep.failure;
  const ImportResult endless = Read("{\"a\":\"" + std::string(11 << 20, 'x'));
  EXPECT_TRUE(Contains(endless.failure, "10 MiB")) << endless.failure;
  const ImportResult large = Read("{\"a\":\"" + std::string(3 << 20, 'x') + "\",\n\"b\":1}");
  EXPECT_EQ(large.records, (Pairs{{"b", "1"}}));
  EXPECT_EQ(large.skipped, 1u);
}

TEST(Import, EtcdAndItsObjectsAlone) {
  const std::string kvs =
      R"({"key":"YQ==","create_revision":2,"mod_revision":2,"version":1,"value":"AP8="})"
      "\n"
      R"({"key":"Yg==","create_revision":3,"mod_revision":3,"version":1,"lease":77})";
  const Pairs right = {{"a", "\0\xff"s}};
  std::string reply = kvs;
  reply.replace(reply.find('\n'), 1, ",");
  reply = R"({"header":{"cluster_id":1,"revision":8},"kvs":[)" + reply + R"(],"count":2})";
  for (const std::string& text : {kvs, reply}) {
    for (const char* format : {"", "jsonl", "json", "etcd"}) {
      const ImportResult reading = Read(text, format);
      EXPECT_EQ(reading.records, right) << format << text << reading.failure;
      ASSERT_EQ(reading.losses.size(), 1u);
      EXPECT_TRUE(Contains(reading.losses[0], "1 record had a lease"));
    }
  }
  EXPECT_TRUE(Read(R"({"header":{"cluster_id":1,"revision":8}})").records.empty());
}

TEST(Import, ConsulFromItsCommandAndItsApi) {
  const Pairs right = {{"a/", ""}, {"a/b", "x\n"}};
  for (const char* text : {
           "[\n\t{\n\t\t\"key\": \"a/\",\n\t\t\"flags\": 0,\n\t\t\"value\": \"\"\n\t},\n\t{\n\t\t"
           "\"key\": \"a/b\",\n\t\t\"flags\": 42,\n\t\t\"value\": \"eAo=\"\n\t}\n]\n",
           R"([{"LockIndex":0,"Key":"a/","Flags":0,"Value":null},)"
           R"({"LockIndex":0,"Key":"a/b","Flags":42,"Value":"eAo="}])",
       }) {
    const ImportResult reading = Read(text);
    EXPECT_EQ(reading.records, right) << text << reading.failure;
    ASSERT_EQ(reading.losses.size(), 1u);
    EXPECT_TRUE(Contains(reading.losses[0], "1 record had flags"));
  }
  const ImportResult plain = Read(R"([{"key":"a","flags":0,"value":"invalid base64"}])");
  EXPECT_TRUE(Contains(plain.failure, "invalid base64"));
}

TEST(Import, ADumpOfRedisLosesWhatIsNoString) {
  const ImportResult reading =
      Read(R"({"db":0,"key":"s","ttl":79,"type":"string","value":"one","size":3})"
           "\n"
           R"({"db":0,"key":"h","ttl":-1,"type":"hash","value":{"f":"v"},"size":1})"
           "\n"
           R"({"db":1,"key":"t","ttl":-1,"type":"string","value":"two","size":3})");
  EXPECT_EQ(reading.records, (Pairs{{"s", "one"}, {"t", "two"}}));
  EXPECT_EQ(reading.ttls, (std::vector<std::int64_t>{79'000, 0}));
  EXPECT_EQ(reading.skipped, 1u);
  std::string losses;
  for (const std::string& loss : reading.losses) losses += loss + "\n";
  for (const char* part : {"type hash", "database 1"}) {
    EXPECT_TRUE(Contains(losses, part)) << part << losses;
  }
}

TEST(Import, AKeyOfOneRedisDatabaseDoesNotOverwriteThatOfAnother) {
  std::string dump;
  for (const std::string_view one : {"2z", "2a", "2a", "0a", "0b", "2c", "1c", "1b", "2z", "0b"}) {
    dump +=
        std::format(R"({{"db":{0},"key":"{1}","type":"string","value":"{0}"}})", one[0], one[1]) +
        "\n";
  }
  const ImportResult reading = Read(dump);
  EXPECT_EQ(
      reading.records,
      (Pairs{{"z", "2"}, {"a", "2"}, {"a", "2"}, {"b", "0"}, {"c", "2"}, {"z", "2"}, {"b", "0"}}));
  EXPECT_EQ(reading.skipped, 3u);
  std::string losses;
  for (const std::string& loss : reading.losses) losses += loss + "\n";
  for (const char* part : {"duplicate key", "another database has the same key"}) {
    EXPECT_TRUE(Contains(losses, part)) << part << losses;
  }
}

TEST(Import, ADumpOfRedisInOneObject) {
  const char* text = R"({"a":{"type":"string","value":"1"},"b":{"type":"list","value":["x"]}})";
  const ImportResult reading = Read(text);
  EXPECT_EQ(reading.records, (Pairs{{"a", "1"}}));
  EXPECT_EQ(reading.skipped, 1u);
  EXPECT_EQ(Read(text, "json").records.size(), 2u)
      << "whoever says so gets the objects as they are";
}

TEST(Import, ADumpOfRedisInBase64) {
  const ImportResult reading =
      Read(R"({"db":0,"key":"b","ttl":-1,"type":"string","value":"AP8=\n","size":2})"
           "\n"
           R"({"db":0,"key":"p","ttl":-1,"type":"string","value":"AP8=","size":4})");
  EXPECT_EQ(reading.records, (Pairs{{"b", "\0\xff"s}, {"p", "AP8="}}));
}

TEST(Import, FilesThatAreNoTextAreNamed) {
  for (const auto& [head, advice] :
       Pairs{{"REDIS0011...", "redis-dump"},
             {"*2\r\n$6\r\nSELECT\r\n", "redis-dump"},
             {"quorate backup 1\n", "--restore"},
             {std::string(16, '\0') + "\xed\xda\x0c\xed", "quorate-convert"}}) {
    EXPECT_TRUE(Contains(DescribeUnsupportedFormat(head).value_or("nothing"), advice)) << advice;
  }
  EXPECT_FALSE(DescribeUnsupportedFormat("key\tvalue\n"));
}

TEST(Import, RandomBytesAreReadToTheirEnd) {
  std::mt19937_64 random(7);
  for (const Format& format : Formats()) {
    for (int round = 0; round < 30; ++round) {
      std::string text(random() % 20'000, '\0');
      for (char& byte : text) {
        byte = static_cast<char>(random() % 2 ? random() : "{}[]\",:;\t\n\r\\ key"[random() % 17]);
      }
      Read(text, format.name);
      Read(text);
    }
  }
}

}  // namespace
}  // namespace quorate::tools::import_test
