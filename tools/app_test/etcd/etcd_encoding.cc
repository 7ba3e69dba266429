#include "tools/app_test/etcd/etcd_encoding.h"

#include <algorithm>
#include <utility>

#include "client/common/parse.h"
#include "src/etcd_api/json/json_reader.h"
#include "tools/app_test/etcd/etcd_calls.h"

namespace quorate::tools::app_test {
namespace {

namespace json = etcd_api::json;

constexpr std::size_t kGrpcPrefixBytes = 5;  // a flag for compression, and the big-endian size
constexpr std::string_view kRevisionField = R"("revision":")";

std::string_view TakeBytes(std::string_view& text, std::size_t size) {
  const std::string_view taken = text.substr(0, size);
  text.remove_prefix(taken.size());
  return taken;
}

// The node rejects a compressed message.
std::optional<EtcdMessage> TakeGrpcMessage(std::string_view& body) {
  if (body.size() < kGrpcPrefixBytes) return std::nullopt;
  std::size_t size = 0;
  for (const char byte : body.substr(1, 4)) size = size << 8 | static_cast<unsigned char>(byte);
  if (body.size() - kGrpcPrefixBytes < size) return std::nullopt;
  const std::string bytes(TakeBytes(body, kGrpcPrefixBytes + size));
  return EtcdMessage{bytes, bytes.front() == 0 ? bytes.substr(kGrpcPrefixBytes) : ""};
}

std::string WithGrpcPrefix(const std::string& message) {
  std::string prefix(1, '\0');
  for (const int shift : {24, 16, 8, 0}) prefix += static_cast<char>(message.size() >> shift);
  return prefix + message;
}

void SetRevisions(pb::RangeResponse& range, std::int64_t revision) {
  if (range.has_header()) range.mutable_header()->set_revision(revision);
}

void SetRevisions(pb::RangeStreamResponse& chunk, std::int64_t revision) {
  SetRevisions(*chunk.mutable_range_response(), revision);
}

// NOLINTNEXTLINE(misc-no-recursion): Protobuf's parser limits the depth
void SetRevisions(pb::TxnResponse& transaction, std::int64_t revision) {
  if (transaction.header().revision() != 0) transaction.mutable_header()->set_revision(revision);
  for (pb::ResponseOp& one : *transaction.mutable_responses()) {
    if (one.has_response_range()) SetRevisions(*one.mutable_response_range(), revision);
    if (one.has_response_txn()) SetRevisions(*one.mutable_response_txn(), revision);
  }
}

template <typename Response>
void LowerGrpcRevisions(std::string& body, std::uint64_t revision) {
  const std::string original = std::exchange(body, "");
  std::string_view rest = original;
  while (const std::optional<EtcdMessage> message = TakeGrpcMessage(rest)) {
    auto response = DecodeEtcd<Response>(message->protobuf);
    SetRevisions(response, static_cast<std::int64_t>(revision));
    body += WithGrpcPrefix(response.SerializeAsString());
  }
}

// Keys and values are in base64, so they cannot imitate the field.
void LowerJsonRevisions(std::string& text, std::uint64_t revision) {
  const std::string lower = std::to_string(revision) + '"';
  for (std::size_t at = 0; (at = text.find(kRevisionField, at)) != std::string::npos;) {
    at += kRevisionField.size();
    const std::size_t quote = text.find('"', at);
    const std::size_t size = quote == std::string::npos ? 0 : quote + 1 - at;
    if (size >= lower.size()) text.replace(at, size, lower + std::string(size - lower.size(), ' '));
  }
}

// The health service also has a method named Watch.
std::string MethodOfPath(std::string_view path) {
  return path.starts_with("/grpc.") ? "" : std::string(path.substr(path.rfind('/') + 1));
}

}  // namespace

EtcdEncoding EtcdEncoding::Grpc(std::string_view path) {
  EtcdEncoding encoding;
  encoding.is_grpc_ = true;
  encoding.method_ = MethodOfPath(path);
  return encoding;
}

EtcdEncoding EtcdEncoding::Json(std::string_view http_method, std::string_view target) {
  EtcdEncoding encoding;
  const json::Route* const route = json::FindRoute(target.substr(0, target.find('?')));
  if (route == nullptr || http_method != "POST") return encoding;
  encoding.route_ = *route;
  encoding.method_ = MethodOfPath(route->method);
  return encoding;
}

std::optional<std::string> EtcdEncoding::ReadJson(std::string_view type_suffix,
                                                  std::string_view& text) const {
  const json::MessageType* const type =
      json::FindMessageType(std::string(route_.messages).append(type_suffix));
  if (type == nullptr) return std::nullopt;
  Parsed<std::string> message = json::ReadJsonMessage(*type, text);
  return message ? std::optional(*std::move(message)) : std::nullopt;
}

std::optional<EtcdMessage> EtcdEncoding::TakeRequest(std::string_view& body) const {
  if (is_grpc_) return TakeGrpcMessage(body);
  std::string_view rest = body;
  std::optional<std::string> message = ReadJson("Request", rest);
  if (!message) return std::nullopt;
  TakeBytes(rest, rest.find_first_not_of(" \t\r\n"));
  return EtcdMessage{std::string(TakeBytes(body, body.size() - rest.size())), *std::move(message)};
}

// Each message of a JSON stream is a line of the form {"result":MESSAGE}.
std::optional<EtcdMessage> EtcdEncoding::TakeResponse(std::string_view& body) const {
  constexpr std::string_view kWrapper = R"({"result":)";
  if (is_grpc_) return TakeGrpcMessage(body);
  const bool has_lines = route_.streaming != etcd_api::Streaming::kNone;
  std::string_view text = TakeBytes(body, has_lines ? body.find('\n') + 1 : body.size());
  if (text.empty()) return std::nullopt;
  std::string bytes(text);
  if (text.starts_with(kWrapper)) text.remove_prefix(kWrapper.size());
  return EtcdMessage{std::move(bytes), ReadJson("Response", text).value_or("")};
}

std::string EtcdEncoding::MergeResponses(std::string_view body) const {
  std::string merged;
  while (const std::optional<EtcdMessage> message = TakeResponse(body)) merged += message->protobuf;
  return merged;
}

void EtcdEncoding::LowerRevisions(std::string& body, std::uint64_t revision) const {
  if (!is_grpc_) return LowerJsonRevisions(body, revision);
  if (method_ == "Txn") return LowerGrpcRevisions<pb::TxnResponse>(body, revision);
  if (method_ == "Range") return LowerGrpcRevisions<pb::RangeResponse>(body, revision);
  LowerGrpcRevisions<pb::RangeStreamResponse>(body, revision);
}

std::uint64_t RevisionInJson(std::string_view text) {
  std::uint64_t highest = 0;
  for (std::size_t at = 0; (at = text.find(kRevisionField, at)) != std::string_view::npos;) {
    at += kRevisionField.size();
    const auto revision = ParseNumber<std::uint64_t>(text.substr(at, text.find('"', at) - at));
    highest = std::max(highest, revision.value_or(0));
  }
  return highest;
}

}  // namespace quorate::tools::app_test
