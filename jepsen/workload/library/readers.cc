// Gets, scans and snapshots at every level.
#include <cstring>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "jepsen/workload/library/keys.h"
#include "jepsen/workload/library/roles.h"

namespace quorate::library {
namespace {

// A scan pauses for up to this time after each item or page, so that faults interrupt it.
constexpr milliseconds kScanPause{120};
constexpr int kAttemptsPerPage = 4;

Level AnyLevel(const Actor& actor) {
  const Token latest = ParseToken(ToString(actor.context.Latest())).value();
  const Level bounded = StaleBy(actor.Millis({20, 300}));
  if (actor.chance.Of(0.15)) return AsOf(actor.client.Seen());
  const Level level = actor.OneOf({kStrong, kEventual, kEventual, bounded, AtLeast(latest)});
  return level.Else(
      actor.OneOf({OnUnmet::kWait, OnUnmet::kWait, OnUnmet::kRefuse, OnUnmet::kServeAnyway}));
}

template <typename AnyOptions>
AnyOptions AnyReadOptions(const Actor& actor) {
  AnyOptions options{.level = AnyLevel(actor), .timeout = actor.Millis({0, 300})};
  if (actor.chance.Of(0.3)) options.node = 1 + actor.chance.Below(actor.context.Number("nodes"));
  if (actor.chance.Of(0.3)) options.session_guarantees = false;
  return options;
}

// Of the level, only the token remains, which applies to every step.
void UseSla(const Actor& actor, ReadOptions& options) {
  options.level = options.level.token ? AtLeast(*options.level.token) : kStrong;
  options.sla = {{kStrong, actor.Millis({1, 30})},
                 {StaleBy(milliseconds(50)), actor.Millis({1, 30})},
                 {kEventual}};
}

// Adds what the read's options promise about its state.
template <typename AnyOptions>
void AddPromises(const AnyOptions& options, Json& entry) {
  const Level& level = options.level;
  if (level.as_of) entry["as_of"] = level.as_of->index;
  if (level.as_of || level.on_unmet == OnUnmet::kServeAnyway) return;
  if (level.max_age) entry["max_age"] = level.max_age->count();
  if (level.token) entry["at_least"] = level.token->index;
  entry["guarantees"] = options.session_guarantees.value_or(true);
}

void AddReply(const ReadReply& reply, const std::vector<Item>& items, Json& entry) {
  entry["index"] = reply.position().index;
  entry["token"] = reply.token.index;
  entry["items"] = Describe(items);
  if (reply.client_age) entry["client_age"] = reply.client_age->count();
}

// A Source is a Client or a SnapshotReader. These functions return whether the read succeeded.

template <typename Source>
bool GetKeys(const Actor& actor, Source& source, ReadOptions& options, Json& entry) {
  const auto add = [&](const ReadReply& reply, const std::vector<Item>& items) {
    if (!options.sla.empty()) {
      const std::optional<Token> token = options.level.token;
      options.level = options.sla.at(reply.rung).level;
      options.level.token = token;
    }
    AddReply(reply, items, entry);
    return true;
  };
  const std::string key = actor.AnyKey();
  const std::string other = actor.AnyKey();
  if (key != other && actor.chance.Of(0.4)) {
    entry.update({{"call", "MultiGet"}, {"keys", Json::array({key, other})}});
    const auto got = source.MultiGet({key, other}, options);
    return got && add(*got, got->items);
  }
  entry["keys"] = Json::array({key});
  const auto got = source.Get(key, options);
  if (!got) return false;
  return add(*got, std::vector<Item>(got->found ? 1 : 0, {key, got->value, got->revision}));
}

// Repeats a request that has failed, and sometimes one that has succeeded.
template <typename Source>
Result<ScanPage> NextPage(const Actor& actor, Source& source, Cursor cursor, ScanOptions options) {
  auto page = source.ScanNext(cursor, ScanOptions(options).Timeout(actor.Millis({0, 1, 30})));
  for (int attempt = 1; !page && attempt < kAttemptsPerPage; ++attempt) {
    page = source.ScanNext(cursor, options.Timeout({}));
  }
  if (!page || actor.chance.Of(0.8)) return page;
  const auto again = source.ScanNext(cursor, options);
  return again ? again : page;
}

template <typename Source>
bool ScanPages(const Actor& actor, Source& source, const Range& range, const ScanOptions& options,
               Json& entry) {
  std::vector<Item> items;
  std::uint64_t count = 0;
  for (auto page = source.Scan(range, options); page;) {
    items.insert(items.end(), page->items.begin(), page->items.end());
    entry["count"] = count += page->count;
    if (!page->next) {
      if (!page->resume.empty()) entry["range"][options.descending ? 0 : 1] = page->resume;
      AddReply(*page, items, entry);
      return true;
    }
    actor.PauseUpTo(kScanPause);
    page = NextPage(actor, source, page->next, options);
  }
  return false;
}

template <typename Source>
bool ScanEach(const Actor& actor, Source& source, const Range& range, const ScanOptions& options,
              Json& entry) {
  std::vector<Item> items;
  const auto take = [&](Item& item) {
    items.push_back(std::move(item));
    actor.PauseUpTo(kScanPause);
    return true;
  };
  const auto summary = source.ForEach(range, take, options);
  if (!summary) return false;
  entry.update({{"call", "ForEach"},
                {"index", summary->position.index},
                {"items", Describe(items)},
                {"count", summary->count}});
  return true;
}

Range RangeToScan(const Actor& actor, const ScanOptions& options) {
  if (options.separator.empty()) return actor.OneOf({VolatileTailRange(), actor.AnyRange()});
  return options.prefix_bytes ? actor.AnyRange() : Range::Prefix(kData);
}

template <typename Source>
bool ScanInAnyWay(const Actor& actor, Source& source, const ScanOptions& options, Json& entry) {
  const Range range = RangeToScan(actor, options);
  entry.update({{"range", Describe(range)},
                {"limit", options.limit},
                {"keys_only", options.keys_only},
                {"count_only", options.count_only},
                {"descending", options.descending},
                {"listing", !options.separator.empty()}});
  if (actor.chance.Of(0.35)) return ScanEach(actor, source, range, options, entry);
  if (actor.chance.Of(0.35)) return ScanPages(actor, source, range, options, entry);
  const auto all = source.ScanAll(range, options);
  if (!all) return false;
  entry.update({{"call", "ScanAll"}, {"count", all->count}});
  AddReply(*all, all->items, entry);
  return true;
}

// Calls `read` with the client, or with a snapshot at the level of the options.
template <typename AnyOptions, typename Read>
void RecordRead(const Actor& actor, const AnyOptions& options, Json& entry, const Read& read) {
  if (actor.chance.Of(0.7)) {
    if (!read(actor.client)) return;
    AddPromises(options, entry);
    return actor.End("read", entry);
  }
  AddPromises(options, entry);
  const auto snapshot = actor.client.Snapshot(options.level);
  actor.PauseUpTo(kScanPause);
  if (!snapshot || !read(*snapshot)) return;
  entry.emplace("as_of", snapshot->revision());
  actor.End("read", entry);
}

}  // namespace

void ReadKeys(const Actor& actor) {
  if (actor.chance.Of(0.3)) WriteOnce(actor);  // Followers are then behind the client.
  Json entry = actor.Begin("Get");
  auto options = AnyReadOptions<ReadOptions>(actor);
  if (actor.chance.Of(0.1)) {
    const Token latest = actor.context.Latest();
    actor.client.Include(latest);
    entry["included"] = latest.index;
  }
  RecordRead(actor, options, entry, [&]<typename Source>(Source& source) {
    if (std::is_same_v<Source, Client> && actor.chance.Of(0.35)) UseSla(actor, options);
    return GetKeys(actor, source, options, entry);
  });
}

void ScanRange(const Actor& actor) {
  Json entry = actor.Begin("Scan");
  auto options = AnyReadOptions<ScanOptions>(actor);
  options.page_items = actor.OneOf({0U, 1U, 1U, 2U, 3U});
  options.limit = actor.OneOf({0U, 0U, 0U, 3U, 7U});
  options.count_only = actor.chance.Of(0.1);
  options.keys_only = actor.chance.Of(0.15);
  options.single_page = actor.chance.Of(0.2);
  options.descending = actor.chance.Of(0.4);
  if (actor.chance.Of(0.3)) {
    options.separator = "/";
    if (actor.chance.Of(0.3)) options.prefix_bytes = std::strlen(kData);
  }
  RecordRead(actor, options, entry,
             [&](auto& source) { return ScanInAnyWay(actor, source, options, entry); });
}

}  // namespace quorate::library
