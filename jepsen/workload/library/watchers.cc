// Watches and mirrors.
#include <atomic>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <ranges>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "jepsen/workload/library/keys.h"
#include "jepsen/workload/library/roles.h"

namespace quorate::library {
namespace {

void AppendChanges(const std::vector<KeyChange>& changes, Json& list) {
  for (const KeyChange& one : changes) {
    list.push_back(
        Json::array({one.revision, one.key, one.deleted ? Json() : Json(Abbreviated(one.value)),
                     one.previous ? Json(Abbreviated(*one.previous)) : Json()}));
  }
}

// Follows a range through several calls, each of which resumes where the previous one ended.
class Watcher {
 public:
  Watcher(const Actor& actor, Range range, const Token& from)
      : actor_(actor), range_(std::move(range)), recorded_(from.index) {
    options_.from = from;
    options_.previous = actor.chance.Of(0.7);
    options_.max_age = actor.Millis({200, 600, 3000});
    if (actor.chance.Of(0.4)) options_.offset = EntryOffset();
  }

  // These two return false if the watch has failed.
  bool FollowUntil(std::int64_t time) {
    options_.Quiet(actor_.Millis({200, 1000})).AnswerAt(0);
    return Follow([&] { return actor_.Before(time); });
  }
  // Without a further change, only `answer_at` ends the wait.
  bool CatchUp() {
    const std::uint64_t latest = actor_.context.Latest().index;
    options_.Quiet(kWaitForever).AnswerAt(latest);
    return Follow([&] { return recorded_ < latest; });
  }

 private:
  bool Follow(const std::function<bool()>& continues) {
    const auto each = [&](const ChangePage& page) {
      OnPage(page);
      actor_.PauseUpTo(actor_.Millis({0, 100, 400}));  // so that pages hold several writes
      return continues() && actor_.chance.Of(0.8);
    };
    options_.on_trouble = [this](const std::string& reason) { reasons_.push_back(reason); };
    while (continues()) {
      reasons_.clear();
      const Result<Token> end = actor_.client.Watch(range_, each, options_);
      if (!end) {
        actor_.context.Record("watch-error", {{"call", "Watch"},
                                              {"range", Describe(range_)},
                                              {"error", ToString(end.error().code)}});
        return false;
      }
      options_.from = *end;
    }
    return true;
  }

  // The parts of a write are recorded together, if the watch has asked for parts.
  void OnPage(const ChangePage& page) {
    AppendChanges(page.changes, changes_);
    if (options_.offset) options_.offset = page.offset.value_or(EntryOffset());
    if (options_.offset && page.offset) return;
    Json entry = actor_.Begin("Watch");
    entry.update({{"range", Describe(range_)},
                  {"from", std::exchange(recorded_, page.next.index)},
                  {"index", page.next.index},
                  {"previous", options_.previous}});
    entry["changes"] = std::exchange(changes_, Json::array());
    if (page.age) entry["age"] = page.age->count();
    if (page.trouble.empty()) entry["fresh_ms"] = options_.max_age.count();
    entry.update({{"trouble", page.trouble}, {"reasons", reasons_}});
    actor_.End("page", std::move(entry));
  }

  const Actor& actor_;
  const Range range_;
  WatchOptions options_;
  std::uint64_t recorded_;
  Json changes_ = Json::array();      // after `recorded_`
  std::vector<std::string> reasons_;  // that on_trouble has received in the current call
};

bool IsReload(const std::vector<KeyChange>& changes) {
  return !changes.empty() && changes.front().from_reload;
}

// A program's own copy of a range. It reads the mirror once, and then only applies each list.
class AppliedCopy {
 public:
  // The mirror may call back before this, and Apply() then waits for it.
  void Follow(const Mirror& mirror) { followed_.set_value(&mirror); }

  // To keep the journal small, it records the two copies only after a reload, or if they differ.
  void Apply(const Context& context, const std::vector<KeyChange>& changes) {
    const Mirror& mirror = *mirror_.get();
    const std::vector<Item> mirrored = mirror.ReadAll(kWaitForever).value();
    if (!std::exchange(loaded_, true)) {
      for (const Item& item : mirrored) items_[item.key] = item;
    }
    for (const KeyChange& one : changes) {
      if (one.deleted) {
        items_.erase(one.key);
      } else {
        items_[one.key] = {.key = one.key, .value = one.value, .revision = one.revision};
      }
    }
    const Json items = Describe(std::ranges::to<std::vector>(std::views::values(items_)));
    const Json expected = Describe(mirrored);
    if (items == expected && !IsReload(changes)) return;
    context.Record("applied", {{"call", "on_change"},
                               {"index", mirror.at().index},
                               {"items", items},
                               {"mirrored", expected}});
  }

 private:
  std::promise<const Mirror*> followed_;
  const std::shared_future<const Mirror*> mirror_ = followed_.get_future().share();
  bool loaded_ = false;
  std::map<std::string, Item> items_;
};

// The on_change of a mirror. Only a load or a reload may skip changes.
struct ChangeRecorder {
  const Context& context;
  Range range;
  bool throws = false;
  std::shared_ptr<std::atomic<bool>> stopped = std::make_shared<std::atomic<bool>>(false);
  std::shared_ptr<std::uint64_t> recorded = std::make_shared<std::uint64_t>(0);
  std::shared_ptr<AppliedCopy> copy = std::make_shared<AppliedCopy>();

  void operator()(const std::vector<KeyChange>& changes) const {
    if (*stopped) return context.Record("late", {{"call", "on_change"}});
    copy->Apply(context, changes);
    const bool is_load = changes.empty() || IsReload(changes);
    const std::uint64_t from = std::exchange(*recorded, is_load ? 0 : changes.back().revision);
    if (is_load) return;
    Json entry = {{"call", "on_change"},
                  {"range", Describe(range)},
                  {"from", from != 0 ? from : changes.front().revision - 1},
                  {"index", *recorded}};
    AppendChanges(changes, entry["changes"]);
    context.Record("update", std::move(entry));
    if (throws && from == 0) throw std::runtime_error("an intended exception from on_change");
  }
};

// Waits briefly, in either form.
bool Reaches(const Actor& actor, const Mirror& mirror, const Token& token) {
  constexpr milliseconds kTime{150};
  if (actor.chance.Of(0.5)) return mirror.WaitFor(token, kTime).has_value();
  const auto reached = std::make_shared<std::promise<bool>>();
  actor.client.AsyncWaitFor(mirror, token, kTime, [reached](const Result<Token>& at) {
    reached->set_value(at.has_value());
  });
  return reached->get_future().get();
}

// Returns whether the copy was recorded, after reaching `token`. `position` is that of the last
// one.
bool RecordCopy(const Actor& actor, const Mirror& mirror, const Range& range, const Token& token,
                std::uint64_t& position) {
  if (!Reaches(actor, mirror, token)) return false;
  Json entry = actor.Begin("Mirror");
  if (const auto age = mirror.Age()) entry["age"] = age->count();
  const std::uint64_t index = mirror.at().index;
  const std::vector<Item> items = mirror.ReadAll(kWaitForever).value();
  if (mirror.at().index != index) return false;
  entry.update({{"range", Describe(range)},
                {"items", Describe(items)},
                {"index", index},
                {"earlier", std::exchange(position, index)},
                {"awaited", token.index}});
  actor.End("copy", std::move(entry));
  return true;
}

}  // namespace

void WatchData(const Actor& actor) {
  const auto read = actor.client.Get(actor.AnyKey(), {.level = kEventual});
  if (!read) return;
  Watcher watcher(actor, actor.chance.Of(0.3) ? VolatileDataRange() : actor.AnyRange(),
                  read->token);
  if (watcher.FollowUntil(actor.AnyTimeWithin(milliseconds(8000)))) watcher.CatchUp();
}

// The later watches start when the nodes' memory may no longer hold the changes.
void WatchLargeWrites(const Actor& actor) {
  const Token start = actor.client.Seen();
  const std::int64_t time = actor.AnyTimeWithin(milliseconds(10'000));
  Await([&] { return !actor.Before(time); });
  if (actor.chance.Of(0.4)) WriteManyKeys(actor);
  if (actor.chance.Of(0.7)) WriteLongValues(actor);
  for (int i = 0; i < 3; ++i) {
    Watcher(actor, Range::Prefix(kLarge), start).CatchUp();
    actor.PauseUpTo(milliseconds(1000));
  }
  Await(
      [&] { return actor.context.stopping(); });  // Further rounds would dominate the test's cost.
}

void MirrorData(const Actor& actor) {
  const Range range = actor.chance.Of(0.6) ? VolatileDataRange() : actor.AnyRange();
  const ChangeRecorder recorder{actor.context, range, actor.chance.Of(0.2)};
  const Level level = actor.OneOf({kStrong, kEventual, StaleBy(milliseconds(500))});
  const Mirror mirror = actor.client.Mirror(range, {.quiet = actor.Millis({200, 1000, 600'000}),
                                                    .on_change = recorder,
                                                    .max_age = actor.Millis({200, 600, 3000}),
                                                    .level = level});
  recorder.copy->Follow(mirror);
  std::uint64_t position = 0;
  for (const std::int64_t end = actor.AnyTimeWithin(milliseconds(12'000)); actor.Before(end);) {
    RecordCopy(actor, mirror, range, actor.OneOf({Token(), actor.context.Latest()}), position);
    actor.PauseUpTo(milliseconds(200));
  }
  const Token latest = actor.context.Latest();
  Await([&] { return RecordCopy(actor, mirror, range, latest, position); });
  Await([&] { return recorder.throws || mirror.Trouble().empty(); });
  mirror.StopAndWait();
  *recorder.stopped = true;
  actor.PauseUpTo(milliseconds(200));
}

}  // namespace quorate::library
