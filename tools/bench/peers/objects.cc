#include "tools/bench/peers/objects.h"

#include <algorithm>

namespace quorate::peers {
namespace {

namespace pb = etcd_api::pb;

constexpr std::size_t kSmallestObject = 2'000;
constexpr std::size_t kLargestObject = 20'000;
constexpr std::size_t kStampBytes = sizeof(std::uint64_t);
constexpr std::size_t kBodyOffsets = std::size_t{1} << 20;
constexpr std::int64_t kPageObjects = 500;

std::string PrefixName(std::size_t prefix) {
  return "/registry/kind" + std::to_string(1000 + prefix);
}

}  // namespace

Objects::Objects(std::size_t count) : count_(count), bytes_(kBodyOffsets + kLargestObject, '\0') {
  tools::Random random(count);
  for (char& byte : bytes_) byte = static_cast<char>(random());
}

std::string Objects::PrefixBegin(std::size_t prefix) {
  return PrefixName(prefix) + '/';
}

std::string Objects::PrefixEnd(std::size_t prefix) {
  return PrefixName(prefix) + '0';
}

std::string Objects::Key(std::size_t object) const {
  return std::string(tools::KeyName(object, "name", PrefixBegin(PrefixOf(object))).view());
}

// The factors spread the sizes evenly, and keep adjacent objects and versions from sharing bytes.
std::string_view Objects::Body(std::size_t object, std::uint64_t stamp) const {
  const std::size_t size =
      kSmallestObject + object * 7'919 % (kLargestObject - kSmallestObject + 1);
  return std::string_view(bytes_).substr((object + stamp) * 104'729 % kBodyOffsets,
                                         size - kStampBytes);
}

pb::PutRequest Objects::Put(std::size_t object, std::uint64_t stamp) const {
  pb::PutRequest put;
  put.set_key(Key(object));
  put.mutable_value()->assign(reinterpret_cast<const char*>(&stamp), kStampBytes);
  put.mutable_value()->append(Body(object, stamp));
  return put;
}

std::uint64_t Objects::StampOf(const pb::KeyValue& record) {
  std::uint64_t stamp = 0;
  Require(record.value().size() >= kStampBytes, "an object is truncated");
  record.value().copy(reinterpret_cast<char*>(&stamp), kStampBytes);
  return stamp;
}

void Objects::Check(std::size_t object, const pb::KeyValue& record) const {
  const std::string_view body = Body(object, StampOf(record));
  Require(
      record.key() == Key(object) && std::string_view(record.value()).substr(kStampBytes) == body,
      "an object has a wrong key or value");
}

void Objects::List(Channel& channel, const Listing& listing) const {
  pb::RangeRequest request;
  request.set_key(listing.revision == 0 ? Key(listing.first) : Key(listing.first - 1) + '\0');
  request.set_range_end(Key(listing.end));
  request.set_limit(kPageObjects);
  request.set_revision(listing.revision);
  channel.Call<pb::RangeResponse>(
      kRangeMethod, request,
      [this, &channel, listing](const auto& page) { OnPage(channel, listing, page); });
}

void Objects::OnPage(Channel& channel, Listing rest, const pb::RangeResponse& page) const {
  const auto expected = static_cast<std::int64_t>(rest.end - rest.first);
  Require(page.count() == expected && page.more() == (expected > kPageObjects) &&
              page.kvs_size() == std::min(expected, kPageObjects),
          "a page has the wrong size or count. Were the objects preloaded?");
  if (rest.revision == 0) rest.revision = page.header().revision();
  for (const pb::KeyValue& record : page.kvs()) {
    Check(rest.first, record);
    Require(record.mod_revision() <= rest.revision, "a page is newer than its list");
    rest.on_record(rest.first++, record);
  }
  if (page.more()) List(channel, rest);
}

}  // namespace quorate::peers
