#include "src/server/tracing/resource.h"

#include <map>
#include <string_view>
#include <utility>

#include "client/common/address.h"
#include "client/common/utf8.h"
#include "src/flags/environment.h"
#include "src/format/version.h"
#include "src/http_api/parsing/parameters.h"
#include "src/server/tracing/request_spans.h"
#include "src/server/util/logger.h"

namespace quorate::server {
namespace {

using ResourceAttributes = std::map<std::string, std::string>;

// Parses "key=value,key=value" with percent-encoding.
Parsed<ResourceAttributes> ParseResourceAttributes(std::string_view text) {
  ResourceAttributes attributes;
  for (const std::string_view item : SplitList(text)) {
    const std::size_t equals = item.find('=');
    if (equals == std::string_view::npos || equals == 0) {
      return std::unexpected(Quoted(item) + " is not KEY=VALUE");
    }
    const auto key = http_api::DecodePercent(Trimmed(item.substr(0, equals)));
    const auto value = http_api::DecodePercent(Trimmed(item.substr(equals + 1)));
    if (!key || !value || FindInvalidUtf8(*key) != std::string_view::npos) {
      return std::unexpected(Quoted(item) + " is not percent-encoded UTF-8");
    }
    attributes[*key] = *value;
  }
  return attributes;
}

}  // namespace

otlp::Resource DescribeNode(const std::string& cluster_name, raft::NodeId node, const Logger& log) {
  ResourceAttributes attributes = {{"service.name", "quorate"},
                                   {"service.namespace", cluster_name},
                                   {"service.instance.id", std::to_string(node)},
                                   {"service.version", kProgramVersion}};
  if (const auto given = ParseResourceAttributes(ReadVariable("OTEL_RESOURCE_ATTRIBUTES"))) {
    for (const auto& [key, value] : *given) attributes[key] = value;
  } else {
    log.Warn("OTEL_RESOURCE_ATTRIBUTES is malformed and was ignored", {{"reason", given.error()}});
  }
  if (std::string name = ReadVariable("OTEL_SERVICE_NAME"); !name.empty()) {
    attributes["service.name"] = std::move(name);
  }
  otlp::Resource resource;
  for (const auto& [key, value] : attributes) {
    otlp::Attribute& attribute = *resource.add_attributes();
    attribute.set_key(key);
    SetText(value, attribute);
  }
  return resource;
}

}  // namespace quorate::server
