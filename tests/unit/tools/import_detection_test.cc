// Tests that input which resembles another format is read correctly or rejected with its cause.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "client/proto/limits.h"
#include "tests/unit/tools/import_reading.h"

namespace quorate::tools::import_detection_test {
namespace {

static_assert(RecordSink::kMaxKeyBytes == wire::kMaxKeyBytes);
static_assert(RecordSink::kMaxValueBytes == wire::kMaxStoredValueBytes);

// Each pair is an input and a part of the error that it must cause.
void ExpectFailures(const Pairs& cases, std::string_view path = "-") {
  for (const auto& [text, cause] : cases) {
    const std::string failure = ReadNamed(path, text).failure;
    EXPECT_TRUE(Contains(failure, cause)) << text.substr(0, 200) << "\n" << failure;
  }
}

std::string EtcdReply(const std::string& kvs, const std::string& rest) {
  return R"({"header":{"cluster_id":1},"kvs":[)" + kvs + "]" + rest + "}\n";
}

TEST(ImportDetection, ConsulWithoutFlagsIsAmbiguous) {
  const std::string file = R"([{"key":"a/","value":null},{"key":"a/b","value":"eA\no="}])";
  ExpectFailures(
      {{file, "--format consul"},
       {R"([{"Key":"a","Value":"YWJj"}])", "--format consul"},
       {R"([{"key":"a","value":"////"},{"key":"b","flags":0,"value":"////"}])", "base64"}});
  EXPECT_EQ(Read(file, "consul").records, (Pairs{{"a/", ""}, {"a/b", "x\n"}}));
  EXPECT_EQ(Read(R"([{"key":"a","value":"YWJj"}])", "json").records, (Pairs{{"a", "YWJj"}}));
  for (const char* plain : {R"([{"key":"a","value":"true"}])", R"({"key":"a","value":"eAo="})",
                            R"([{"key":"a","value":"eAo="},{"key":"b","value":"red"}])"}) {
    EXPECT_EQ(Read(plain).failure, "") << plain;
  }
  EXPECT_TRUE(Contains(Read(R"([{"Key":"l","Flags":0,"Session":"3"}])").losses.at(0), "session"));
}

TEST(ImportDetection, IncompleteEtcdDumps) {
  const std::string kv = R"({"key":"YQ==","mod_revision":2,"value":"MQ=="})";
  const std::string keys_only = EtcdReply(R"({"key":"YQ==","mod_revision":2})", R"(,"count":1)");
  const std::string page = EtcdReply(kv, R"(,"more":true,"count":"2")");
  ExpectFailures({{page, "1 of 2 keys"},
                  {EtcdReply(kv, R"(,"more":true)"), "incomplete"},
                  {EtcdReply(kv, R"(,"count":3)"), "1 of 3 keys"},
                  {R"({"header":{"cluster_id":1},"count":3})", "0 of 3 keys"},
                  {R"({"Header":{"cluster_id":1},"Events":[]})", "events"},
                  {keys_only, "--keys-only"},
                  {page.substr(0, 60), "truncated"},
                  {R"({"error":"denied","message":"denied","code":7})", "error response"},
                  {R"({"errorCode":100,"message":"Key not found","index":6})", "error response"}});
  EXPECT_EQ(Read(page + EtcdReply(kv, R"(,"count":1)")).failure, "");
  EXPECT_TRUE(Contains(Read(page, "etcd").failure, "incomplete"));
  EXPECT_TRUE(Contains(Read(keys_only, "etcd").doubt, "--keys-only"));
}

TEST(ImportDetection, DecodedDumpsStop) {
  const auto etcd = [](const std::string& key, const std::string& value) {
    return R"({"mod_revision":2,"key":")" + key + R"(","value":)" + value + "}";
  };
  const std::string by_chance = etcd("/app/env", R"("prod")");
  const std::string invalid = EtcdReply(by_chance + "," + etcd("/app/name", R"("shop")"), "");
  ExpectFailures({{invalid, "invalid base64 in \"key\""},
                  {by_chance, "etcd keys look like text"},
                  {etcd("/app/env", R"("MQ==")"), "etcd keys look like text"},
                  {etcd("YQ==", R"("INFO")"), "etcd values look like text"},
                  {etcd("YQ==", "true"), "invalid base64 in \"value\""},
                  {R"([{"key":"a","flags":0,"value":"8080"}])", "Consul values look like text"},
                  {R"([{"Key":"a","Flags":0,"Value":"a.example"}])", "already be decoded"}});
  EXPECT_TRUE(Contains(Read(invalid, "etcd").failure, "already be decoded"));
  EXPECT_EQ(Read(by_chance, "etcd").failure, "");
  for (const std::string& binary : {etcd("AAAB", R"("////")"), etcd("YQ==", R"("3q2+")"),
                                    etcd("YQ==", R"("prod")") + "\n" + etcd("Yg==", R"("AP8=")")}) {
    EXPECT_EQ(Read(binary).failure, "") << binary;
  }
}

TEST(ImportDetection, EtcdDumpsWithoutRevisionsAreAmbiguous) {
  const std::string record = R"({"key":"L2E=","value":"MQ=="})";
  for (const std::string& text : {record, "[" + record + "]", std::string(R"({"L2E=":"MQ=="})")}) {
    ExpectFailures({{text, "--format etcd"}});
    EXPECT_EQ(Read(text, "etcd").records, (Pairs{{"/a", "1"}})) << text;
    EXPECT_EQ(Read(text, "json").records, (Pairs{{"L2E=", "MQ=="}})) << text;
  }
  EXPECT_EQ(Read(R"({"key":"L2E=","value":"a b"})").failure, "");
}

TEST(ImportDetection, JsonRowsNeedKeyAndValue) {
  const std::string rows = "{\"name\":\"a\",\"val\":1}\n{\"name\":\"b\",\"val\":2}\n";
  ExpectFailures({{rows, "select its fields with jq"}});
}

TEST(ImportDetection, KeyValueLinesAreNotTables) {
  const std::string consul = "app/hosts:a.example,b.example\napp/zones:east,west\n";
  ExpectFailures({{consul, "consul kv export"},
                  {consul, "--format csv"},
                  {"hosts:a;b\nzones:c;d\n", "--format csv"},
                  {"b/x:[\"1\",\"2\"]\na/x:3,4\n", "consul kv export"},
                  {"app/hosts a,b\n", "--format csv"},
                  {"a=1,2\nb:3,4\n", "--format csv"},
                  {"app/a:x\ty\napp/b:z\n", "--format lines"},
                  {"app/:\napp/port:80\n", "consul kv export"}});
  EXPECT_EQ(Read(consul, "properties").records.at(1).second, "east,west");
  EXPECT_EQ(ReadNamed("x.csv", consul).records.at(1).second, "west");
  EXPECT_EQ(Read(consul, {}, {.separator = ','}).records.at(1).second, "west");
  for (const char* table :
       {"user:1,Ann\nuser:2,Bob\n", "user:1,Ann\norder:7,paid\n", "a:1,x\nb,y\n",
        "key,value\na/b:1,x\nc/d:2,y\n", "10:00,a\n11:00,b\n", "http://a/,1\nhttps://a/,2\n",
        "\"a/b:1\",x\n\"c/d:2\",y\n", "Ann Lee,1\nBob Ray,2\n", "a/b:1\tx\nc/d:2\ty\n"}) {
    EXPECT_EQ(Read(table).records.size(), 2u) << table;
  }
}

TEST(ImportDetection, EtcdV2) {
  const std::string root = R"({"dir":true,"nodes":[{"key":"/a","value":"1"},)"
                           R"({"key":"/d","dir":true,"ttl":9,"nodes":[{"key":"/d/b","value":""}]},)"
                           R"({"key":"/unlisted","dir":true}]})";
  for (const std::string& text : {root, R"({"action":"get","node":)" + root + "}"}) {
    const ImportResult reading = Read(text);
    EXPECT_EQ(reading.records, (Pairs{{"/a", "1"}, {"/d/b", ""}})) << reading.failure;
    EXPECT_EQ(reading.ttls, (std::vector<std::int64_t>{0, 9000}));
    EXPECT_EQ(reading.skipped, 1u);
  }
  ExpectFailures(
      {{R"({"action":"get","node":)" + root.substr(0, 50), "truncated"},
       {R"({"action":"get","node":{"value":")" + std::string(3 << 20, 'x') + "\"}}", "jq"}});
  for (const char* plain : {R"({"action":"drain","node":"n1"})", R"({"action":"get","node":3})",
                            R"({"action":"drain","node":{"id":1}})"}) {
    EXPECT_EQ(Read(plain).records.size(), 2u) << plain;
  }
  EXPECT_EQ(Read(R"({"key":"a","value":"1","action":"get","node":{}})").records,
            (Pairs{{"a", "1"}}));
}

TEST(ImportDetection, RedisTtls) {
  const auto read = [](const std::string& ttl) {
    return Read(R"({"key":"k","type":"string","value":"v","ttl":)" + ttl + "}");
  };
  EXPECT_EQ(read("0").ttls.at(0), 500);
  EXPECT_EQ(read("0.25").ttls.at(0), 250);
  EXPECT_EQ(read("-1").ttls.at(0), 0);
  EXPECT_TRUE(read("-2").records.empty());
  EXPECT_TRUE(read("1700000000000").records.empty());
  EXPECT_EQ(read(R"("2024-11-06")").skipped, 1u);
  const auto tomorrow = std::chrono::system_clock::now().time_since_epoch() + std::chrono::days(1);
  const auto left = read(std::to_string(tomorrow / std::chrono::milliseconds(1))).ttls.at(0);
  EXPECT_NEAR(static_cast<double>(left), 86'400'000, 3'600'000);
}

TEST(ImportDetection, RiotAndValkey) {
  const ImportResult riot = Read(R"([{"key":"a","time":"t","type":"string","value":"x"},)"
                                 R"({"key":"h","time":"t","type":"hash","value":{"f":"v"}}])");
  EXPECT_EQ(riot.records, (Pairs{{"a", "x"}}));
  EXPECT_EQ(riot.skipped, 1u);
  EXPECT_EQ(Read(R"([{"key":"a","type":"string","value":"x"},{"key":"b","type":"int","value":1}])")
                .records.size(),
            2u);
  EXPECT_EQ(Read(R"([{"key":"a","type":"list","value":[1]}])", "json").records,
            (Pairs{{"a", "[1]"}}));
  EXPECT_TRUE(Contains(DescribeUnsupportedFormat("VALKEY080").value_or(""), "snapshot (RDB)"));
}

TEST(ImportDetection, PlainJsonNamesItsProblems) {
  EXPECT_TRUE(Contains(Read(R"({"a":null})").first_problem, "the value of a is null"));
  EXPECT_TRUE(Contains(Read(R"({"key":"a","value":"1","ttl_ms":"1h"})").first_problem, "ttl_ms"));
  EXPECT_TRUE(Contains(Read(R"({"key":"a","value":"1","ttl":5})").first_problem, "ttl_ms"));
}

TEST(ImportDetection, EnvSyntax) {
  const ImportResult reading = Read(
      "\xef\xbb\xbf# comment\r\nexport A=a,b # note\r\nB = 'x\\n $C # y'\r\nC=\"1\\n\\\"2\\\"\r\n"
      "[3]\" # z\r\nD=\r\nE=a#b=${A}\r\nF='C:\\dir\\'\r\nG='it\\'s'\r\nexport=\"\"\r\nBARE");
  EXPECT_EQ(reading.records, (Pairs{{"A", "a,b"},
                                    {"B", "x\\n $C # y"},
                                    {"C", "1\n\"2\"\n[3]"},
                                    {"D", ""},
                                    {"E", "a#b=${A}"},
                                    {"F", "C:\\dir\\"},
                                    {"G", "it's"},
                                    {"export", ""}}))
      << reading.failure;
  EXPECT_EQ(reading.skipped, 1u);
  EXPECT_TRUE(Contains(reading.losses.at(0), "1 record had a reference"));
  ExpectFailures({{"A=\"open\nB=2\n", "not closed"},
                  {"A=\"x\"y\n", "after a closing quote"},
                  {"A=1\n[db]\nB=2\n", "sections"},
                  {"a: 1\n", "NAME=value"},
                  {"A=M\xfcller\n", "iconv"},
                  {"A='" + std::string(2 << 20, 'x') + "\n'", "1.5 MiB"}},
                 "dir/.env.local");
}

TEST(ImportDetection, PropertiesSyntax) {
  const ImportResult reading =
      ReadNamed("app.properties",
                "! comment \\\na = 1 \nb:2\rc 3\r\nd\ne\\ f\\=g==x,\\\n   # y\\\\\n"
                "u=\\u00fc\\uD83D\\uDE00\\t\\q\nlatin=\xfc\nutf=\xc3\xbc\nbad=\\uD83D\nshort="
                "\\u12\nend=\"z\"\\");
  EXPECT_EQ(reading.records, (Pairs{{"a", "1 "},
                                    {"b", "2"},
                                    {"c", "3"},
                                    {"d", ""},
                                    {"e f=g", "=x,# y\\"},
                                    {"u", "\u00fc\U0001f600\tq"},
                                    {"latin", "\u00fc"},
                                    {"utf", "\u00fc"},
                                    {"end", "\"z\""}}));
  EXPECT_EQ(reading.skipped, 2u);
  ExpectFailures({{"[db]\na=1\n", "INI"},
                  {"server:\n  port: 1\n", "YAML"},
                  {"<?xml version=\"1.0\"?>\n", "XML"}},
                 "app.properties");
}

TEST(ImportDetection, AssignmentsAreNotTables) {
  EXPECT_EQ(Read("HOSTS=a,b\nMODES=r,w\n").records, (Pairs{{"HOSTS", "a,b"}, {"MODES", "r,w"}}));
  EXPECT_EQ(ReadNamed("x.env", "hosts=a,b\n").records, (Pairs{{"hosts", "a,b"}}));
  EXPECT_EQ(ReadNamed(".env-test", "a=`x,'y' # z\n\\n`\n").records,
            (Pairs{{"a", "x,'y' # z\n\\n"}}));
  EXPECT_EQ(ReadNamed("x.csv", "ID=1,b\n").records, (Pairs{{"ID=1", "b"}}));
  EXPECT_EQ(Read("A=1\tx\nB=2\ty\n").records, (Pairs{{"A=1", "x"}, {"B=2", "y"}}));
  EXPECT_EQ(Read("a.b=1\\\n  2\nc=\\u0041\n").records, (Pairs{{"a.b", "12"}, {"c", "A"}}));
  EXPECT_EQ(ReadNamed(".env.json", R"({"a":"1"})").records, (Pairs{{"a", "1"}}));
  ExpectFailures({{"hosts=a,b\n", "--format csv"},
                  {"name = \"x\"\n", "TOML"},
                  {"[db]\nhosts=a,b\n", "INI"},
                  {"hosts: a,b\nmodes: r,w\n", "YAML"},
                  {"---\n- a\n", "YAML"},
                  {"<html>Bad gateway, sorry</html>\n", "HTML"}});
}

TEST(ImportDetection, KeysThatOnlyPropertiesAllow) {
  for (const std::string key :
       {"app/db/host", "/app/host", "hosts[0]", "ann@example", "gr\u00fcn"}) {
    EXPECT_EQ(Read("# note\n" + key + "=db1\nport = 1\n").records,
              (Pairs{{key, "db1"}, {"port", "1"}}));
  }
  EXPECT_EQ(Read("a/url=http\\://x\\u0041\n").records, (Pairs{{"a/url", "http://xA"}}));
  EXPECT_EQ(Read("a=1\nb: 2\n").records, (Pairs{{"a", "1"}, {"b", "2"}}));
  ExpectFailures({{"a/dir=C:\\temp\n", "backslashes"},
                  {"a/b=\"x\"\n", "quotes"},
                  {"; note\na/b=1\n", "comments"},
                  {"a/hosts=x,y\n", "use --format properties if"}});
}

TEST(ImportDetection, NoKeyBecomesPermanent) {
  for (const char* text : {"a\t1\tttl_ms=5000\n", "key,value,ttl_ms\na,1,5000\n",
                           "key\tttl_ms\tvalue\na\t5000\t1\n"}) {
    EXPECT_EQ(Read(text).records, (Pairs{{"a", "1"}})) << text;
    EXPECT_EQ(Read(text).ttls, std::vector<std::int64_t>{5000}) << text;
  }
  for (const char* text : {"a\t1\tttl_ms=soon\n", "key,value,ttl\na,1,60\n",
                           R"({"key":"a","value":"1","ttl":"1h"})"}) {
    EXPECT_EQ(Read(text).skipped, 1u) << text;
  }
  for (const char* text : {R"({"key":"a","value":"1","index":4,"lease":"18446744073709551615"})",
                           R"({"key":"YQ==","value":"MQ==","mod_revision":2,"lease":7.5e+18})",
                           R"([{"Key":"l","Flags":0,"Value":"MQ==","Session":"3"}])",
                           R"([{"key":"l","flags":3304740253564472344,"value":"MQ=="}])"}) {
    const ImportResult read = Read(text);
    EXPECT_EQ(read.records, Pairs{}) << text;
    EXPECT_EQ(read.skipped, 0u) << text;
    EXPECT_TRUE(Contains(read.losses.at(0), "will not be imported")) << text;
  }
  EXPECT_GT(Read(R"({"key":"k","type":"string","value":"v","ttl":999999999})").ttls.at(0), 0);
}

TEST(ImportDetection, ExportsCanHaveAnyFileName) {
  for (const char* path : {"app.properties", "prod.env.bak", "app.yaml"}) {
    for (const char* text :
         {"user:1\t\\x41\n", "key,value,key_base64,value_base64\nuser:1,A,,\n"}) {
      EXPECT_EQ(ReadNamed(path, text).records, (Pairs{{"user:1", "A"}})) << path << ": " << text;
    }
  }
  EXPECT_EQ(ReadNamed("app.properties", "a\t= 1\n").records, (Pairs{{"a", "1"}}));
  EXPECT_EQ(ReadNamed("app.properties", "a:1,2\n").records, (Pairs{{"a", "1,2"}}));
}

TEST(ImportDetection, AHeaderOrAnIncompleteRecordIsNoData) {
  for (const char* text : {"key,value\n", "key\tvalue\n", "Key\tValue\r\n", "name\tvalue\n"}) {
    EXPECT_EQ(Read(text).records, Pairs{}) << text;
  }
  ExpectFailures({{"{\"key\":\"a\"}\n", "needs a key and a value"},
                  {"{\"value\":\"1\"}\n{\"key\":\"b\",\"value\":\"2\"}\n", "needs a key"}});
  EXPECT_EQ(Read(R"({"key":"a"})", "json").records, (Pairs{{"key", "a"}}));
  EXPECT_EQ(Read(R"({"host":"h","key":"k"})").records, (Pairs{{"host", "h"}, {"key", "k"}}));
}

TEST(ImportDetection, TitlesAndHeadersAboveTabSeparatedLines) {
  ExpectFailures({{"Shop settings\t\n\t\na\t1\n", "title"},
                  {"Settings\t\r\na\t1\r\n", "title"},
                  {"Settings\t\nkey\tvalue\nz\t1\n", "title"},
                  {"Name\tValue\r\na\t1\r\n", "header"}});
  const ImportResult sorted = Read("Shop settings\t\na\t1\n");
  EXPECT_EQ(sorted.records.size(), 2u) << "scan could have printed this";
  EXPECT_TRUE(Contains(sorted.doubt, "title"));
  EXPECT_EQ(Read("dir/\t\ndir/a\t1\n").doubt, "");
}

}  // namespace
}  // namespace quorate::tools::import_detection_test
