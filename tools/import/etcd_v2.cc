// Reads the response of etcd's /v2/keys?recursive=true: a tree of directories whose leaves are the
// keys. Unlike the other formats, the tree is parsed in memory.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/json_text.h"
#include "tools/import/json.h"
#include "tools/import/text.h"

namespace quorate::tools {
namespace {

using V2Node = nlohmann::json;

// Sets the node's own TTL. Returns false, after reporting the reason, if it is not imported.
bool ApplyV2Members(const V2Node& node, Record& record, RecordSink& sink) {
  if (!node.is_object()) return true;
  JsonObject others;
  for (auto member = node.begin(); member != node.end(); ++member) {
    const std::string& name = member.key();
    if (name == "ttl" && member->is_number_integer()) {
      record.ttl = std::chrono::seconds(std::max(member->get<std::int32_t>(), 1));
    } else if (!member->is_null() && !IsOneOf(name, {"key", "value", "dir", "nodes"})) {
      others.members[name] = {JsonValue::Kind::kOther,
                              member->is_string() ? member->get<std::string>() : JsonText(*member),
                              name};
    }
  }
  return ApplyOtherMembers(others, {}, record, sink);
}

// A key expires with the first of its directories. Returns false if the import must stop.
bool AddV2Node(const V2Node& node, std::chrono::milliseconds inherited, RecordSink& sink) {
  const auto member = [&](const char* name) -> const V2Node& {
    static const V2Node kMissing;
    return node.contains(name) ? node[name] : kMissing;
  };
  Record record;
  if (!ApplyV2Members(node, record, sink)) return true;
  if (inherited.count() > 0 && (record.ttl.count() == 0 || inherited < record.ttl)) {
    record.ttl = inherited;
  }
  if (member("nodes").is_array()) {
    return std::ranges::all_of(
        member("nodes"), [&](const V2Node& child) { return AddV2Node(child, record.ttl, sink); });
  }
  if (member("key").is_string() && member("value").is_string()) {
    record.key = member("key").get<std::string>();
    record.value = member("value").get<std::string>();
    return sink.Add(std::move(record));
  }
  if (member("dir") != true) {
    sink.SkipInvalid(0, "an etcd v2 node has no key or no value");
  } else if (member("key").is_string()) {
    sink.SkipUnsupported(
        "of type directory skipped: the directory is empty, or the request lacked ?recursive=true");
  }
  return true;
}

bool AddV2Response(const JsonObject& response, RecordSink& sink) {
  const JsonValue* tree = response.Find(response.Has("node") ? "node" : "nodes");
  const V2Node root = V2Node::parse(tree == nullptr ? "" : tree->text, nullptr, false);
  if (root.is_array()) return AddV2Node({{"nodes", root}}, {}, sink);
  if (root.is_object()) return AddV2Node(root, {}, sink);
  sink.Fail(
      response.line,
      "the etcd v2 response has no node, or is larger than 2 MiB. Flatten a large one with "
      "jq -c '.. | objects | select(has(\"value\")) | {key, value, ttl_ms: ((.ttl // 0) * 1000)}'");
  return false;
}

}  // namespace

bool IsEtcdV2(const JsonObject& object) {
  const JsonValue* node = object.Find("node");
  if (node == nullptr) {
    const JsonValue* dir = object.Find("dir");
    return dir != nullptr && dir->text == "true" && object.Has("nodes");
  }
  const JsonValue* action = object.Find("action");
  // The node is null if it extends beyond the head of the input.
  const bool is_tree = node->kind == JsonValue::Kind::kNull || node->text.starts_with('{');
  return (action != nullptr && action->text == "get" && is_tree && !object.Has("key")) ||
         node->text.find("\"modifiedIndex\":") != std::string::npos;
}

void ReadEtcdV2(Source& source, RecordSink& sink) {
  JsonStreamReader reader(
      JsonShape::kObjects,
      {.on_object = [&](const JsonObject& response) { return AddV2Response(response, sink); },
       .on_invalid = [&](std::uint64_t line,
                         const std::string& reason) { sink.SkipInvalid(line, reason); }});
  while (SkipJsonBlanks(source) && reader.Read(source, false)) continue;
  if (!reader.failure().empty()) sink.Fail(source.line(), DescribeJsonFailure(reader));
}

}  // namespace quorate::tools
