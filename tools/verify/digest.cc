#include "tools/verify/digest.h"

#include <algorithm>
#include <charconv>
#include <format>
#include <set>
#include <tuple>
#include <utility>

#include "src/format/base64.h"

namespace quorate::tools::verify {
namespace {

std::optional<std::uint64_t> ParseHash(const std::string& text) {
  std::uint64_t hash = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, hash, 16);
  return error == std::errc() && stop == end ? std::optional(hash) : std::nullopt;
}

// The first name, the name after the last (empty: the end of the state), and the hash.
using Span = std::tuple<std::string, std::string, std::uint64_t>;

// The digest's buckets, merged up to `level`. They cover the whole range.
std::vector<Span> SpansOf(const Digest& digest, int level, const StateRange& range) {
  std::vector<Span> spans;
  std::string first = range.first;
  std::uint64_t hash = 0;
  std::uint64_t rest = digest.hash;
  for (const Bucket& bucket : digest.buckets) {
    hash += bucket.hash;
    if (bucket.rank < level) continue;
    const std::string end = bucket.last + '\0';
    rest -= hash;
    spans.emplace_back(std::exchange(first, end), end, std::exchange(hash, 0));
  }
  if (range.last.empty() || first < range.last) spans.emplace_back(first, range.last, rest);
  return spans;
}

}  // namespace

std::optional<Digest> ParseDigest(const Json& document) try {
  const auto hash = ParseHash(document.at("hash").get<std::string>());
  if (!hash) return std::nullopt;
  Digest digest{.hash = *hash,
                .entries = document.at("entries").get<std::uint64_t>(),
                .bytes = document.at("bytes").get<std::uint64_t>(),
                .level = document.at("level").get<int>()};
  for (const Json& bucket : document.at("buckets")) {
    auto last = DecodeBase64(bucket.at("last").get<std::string>());
    const auto bucket_hash = ParseHash(bucket.at("hash").get<std::string>());
    if (!last || last->empty() || !bucket_hash) return std::nullopt;
    digest.buckets.push_back({std::move(*last), bucket.at("rank").get<int>(), *bucket_hash});
  }
  return digest;
} catch (const Json::exception&) {
  return std::nullopt;
}

std::string HashText(std::uint64_t hash) {
  return std::format("{:016x}", hash);
}

bool AllEqual(const Digests& digests) {
  return std::ranges::all_of(
      digests, [&](const auto& one) { return one.second.hash == digests.begin()->second.hash; });
}

std::vector<std::uint64_t> DifferingMembers(const Digests& digests) {
  std::map<std::uint64_t, std::size_t> group_sizes;  // by hash
  std::size_t largest = 0;
  for (const auto& [id, digest] : digests) largest = std::max(largest, ++group_sizes[digest.hash]);
  const auto is_largest = [largest](const auto& group) { return group.second == largest; };
  const bool tie = std::ranges::count_if(group_sizes, is_largest) > 1;
  std::vector<std::uint64_t> differing;
  for (const auto& [id, digest] : digests) {
    if (tie || group_sizes[digest.hash] < largest) differing.push_back(id);
  }
  return differing;
}

bool ListEveryEntry(const Digests& digests) {
  return std::ranges::all_of(digests, [](const auto& one) { return one.second.level == 0; });
}

std::vector<Difference> DifferingEntries(const Digests& digests) {
  std::map<std::string, std::map<std::uint64_t, std::optional<std::uint64_t>>> entries;
  for (const auto& [id, digest] : digests) {
    for (const Bucket& bucket : digest.buckets) entries[bucket.last][id] = bucket.hash;
  }
  std::vector<Difference> differences;
  for (auto& [name, hashes] : entries) {
    std::set<std::optional<std::uint64_t>> versions;
    for (const auto& [id, digest] : digests) versions.insert(hashes[id]);
    if (versions.size() > 1) differences.push_back({name, std::move(hashes)});
  }
  return differences;
}

// A part is cut at the boundaries of all members, so it is small on each of them, even where one
// lacks a long run of entries.
std::vector<StateRange> SuspectRanges(const Digests& digests, const StateRange& range) {
  int level = 0;
  for (const auto& [id, digest] : digests) level = std::max(level, digest.level);
  std::map<Span, std::size_t> holders;
  for (const auto& [id, digest] : digests) {
    for (const Span& span : SpansOf(digest, level, range)) ++holders[span];
  }
  std::map<std::string, bool> suspect_from;  // by the first name of each part
  for (const auto& [span, count] : holders) {
    suspect_from[std::get<0>(span)] = count < digests.size();
  }
  std::vector<StateRange> suspects;
  for (auto part = suspect_from.begin(); part != suspect_from.end(); ++part) {
    const auto next = std::next(part);
    if (part->second) {
      suspects.push_back({part->first, next == suspect_from.end() ? range.last : next->first});
    }
  }
  return suspects;
}

}  // namespace quorate::tools::verify
