#include "tools/convert/v2_keys.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <map>
#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "src/etcd_format/stored.pb.h"
#include "tools/convert/survey.h"

namespace quorate::convert {
namespace {

using etcd_format::stored::V2Request;

// The other directories of the store have etcd's members and the users of the v2 API.
constexpr std::string_view kV2KeyDirectory = "/1/";
constexpr std::int64_t kV2NoExpiry = std::numeric_limits<std::int64_t>::max();

// The log has requests without their outcomes. In doubt, a key counts as present.
struct V2Store {
  std::uint64_t index = 0;                     // of the .snap file
  std::map<std::string, std::int64_t> keys{};  // by path, with the latest possible expiry
  std::int64_t expired_through = 0;
};

void CollectV2Keys(const nlohmann::json& node, V2Store& store) {
  const auto children = node.find("Children");
  const auto path = node.find("Path");
  if (children != node.end() && children->is_object()) {
    for (const nlohmann::json& child : *children) CollectV2Keys(child, store);
  } else if (path != node.end() && path->is_string()) {
    const auto& name = path->get_ref<const std::string&>();
    if (name.starts_with(kV2KeyDirectory)) store.keys[name] = kV2NoExpiry;
  }
}

Status LoadSnapFile(storage::FileSystem& files, const std::string& path, V2Store& store) {
  const auto file = files.Open(path, storage::OpenMode::kReadOnly);
  if (!file) return Forward(file);
  const Result<std::uint64_t> size = (*file)->Size();
  if (!size) return Forward(size);
  const Result<std::string> bytes = (*file)->Read(0, *size);
  if (!bytes) return Forward(bytes);
  etcd_format::stored::SnapFile outer;
  etcd_format::stored::SnapData inner;
  const bool intact = outer.ParseFromString(*bytes) &&
                      storage::Crc32c(outer.data()) == outer.crc() &&
                      inner.ParseFromString(outer.data());
  const auto tree = nlohmann::json::parse(inner.store(), nullptr, /*allow_exceptions=*/false);
  if (!intact || !tree.contains("Root")) return Fail(ErrorCode::kCorrupt, path + " is damaged");
  store.index = inner.position().index();
  CollectV2Keys(tree["Root"], store);
  return {};
}

// The names start with the term and the index, in a fixed number of digits.
Status LoadNewestSnapFile(storage::FileSystem& files, const std::string& directory,
                          V2Store& store) {
  Result<std::vector<std::string>> names = files.List(directory);
  if (!names) return Forward(names);
  std::erase_if(*names, [](const std::string& name) { return !name.ends_with(".snap"); });
  if (names->empty()) return {};
  return LoadSnapFile(files, directory + "/" + names->back(), store);
}

void ReplayV2Request(const V2Request& request, bool committed, V2Store& store) {
  const std::string& method = request.method();
  const std::string& path = request.path();
  const bool unconditional = request.prev_value().empty() && request.prev_index() == 0;
  if ((method == "PUT" || method == "POST") && !request.dir()) {
    // A POST adds a key with a generated name to a directory.
    std::int64_t& expiry = store.keys[method == "POST" ? path + "/..." : path];
    expiry = std::max<std::int64_t>(expiry,
                                    request.expiration() == 0 ? kV2NoExpiry : request.expiration());
  } else if (method == "DELETE" && committed && unconditional &&
             path.starts_with(kV2KeyDirectory)) {
    store.keys.erase(path);
    if (!request.recursive()) return;
    // The character 0 follows the slash.
    store.keys.erase(store.keys.lower_bound(path + '/'), store.keys.lower_bound(path + '0'));
  } else if (method == "SYNC" && committed) {
    store.expired_through = request.time();
  }
}

Status ReplayV2Log(storage::FileSystem& files, const Input& input, V2Store& store) {
  std::map<std::uint64_t, V2Request> requests;
  const auto collect = [&](std::uint64_t index, std::string_view data) {
    requests.erase(requests.lower_bound(index), requests.end());
    V2Request request;
    if (index <= store.index || !ParseStored(data, request) || request.method().empty()) return;
    if (request.method() != "SYNC" && !(request.path() + '/').starts_with(kV2KeyDirectory)) return;
    requests.emplace(index, std::move(request));
  };
  QUORATE_RETURN_IF_ERROR(ForEachWalEntry(files, input.member + "/wal", store.index, collect));
  const std::uint64_t commit = std::max(input.wal.commit, input.meta.applied_index);
  for (const auto& [index, request] : requests) ReplayV2Request(request, index <= commit, store);
  return {};
}

}  // namespace

std::optional<std::string> FindV2Keys(storage::FileSystem& files, const Input& input) {
  // etcd 3.6 has removed that API.
  const std::string& version = input.meta.storage_version;
  if (input.member.empty() || !(version.empty() || version.starts_with("3.5.")))
    return std::nullopt;
  V2Store store;
  Status read = LoadNewestSnapFile(files, input.member + "/snap", store);
  if (read && input.wal.cluster_id != 0) read = ReplayV2Log(files, input, store);
  if (!read) return "etcd may have keys of its v2 API, because " + read.error().message;
  for (const auto& [path, expiry] : store.keys) {
    if (expiry <= store.expired_through) continue;
    return "etcd has keys of its v2 API, such as " +
           QuoteKey(std::string_view(path).substr(kV2KeyDirectory.size() - 1));
  }
  return std::nullopt;
}

}  // namespace quorate::convert
