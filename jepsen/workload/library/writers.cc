// Single writes, which are pipelined, retried, cancelled or cut short.
#include <boost/asio/use_future.hpp>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "jepsen/workload/library/keys.h"
#include "jepsen/workload/library/roles.h"

namespace quorate::library {
namespace {

// This exceeds the largest step of DeleteRange(), and two watch replies from history.
constexpr int kManyKeys = 1'050;
// A change with this value and an equal previous one exceeds one watch reply.
constexpr std::size_t kLongValueBytes = 900 << 10;
// A node keeps at least one block of 64 KiB of changes, and two such values exceed that.
constexpr std::size_t kBallastBytes = 33 << 10;
constexpr milliseconds kLargeWriteTimeout{5'000};

// Ends the entry of a write of one key, and adds whether the key existed.
void EndKeyWrite(const Actor& actor, Json entry, const std::string& key,
                 const Result<WriteReply>& reply) {
  if (reply) {
    Json& steps = entry["steps"];
    steps.insert(steps.begin(), Json::array({"found", key, Describe(reply->found)}));
  }
  actor.EndWrite(std::move(entry), reply);
}

// Starts a put, or a compare-and-set that mostly fails. `fields` are added to its entry.
std::future<bool> StartWrite(const Actor& actor, WriteOptions options, const Json& fields) {
  const std::string key = actor.AnyKey();
  const std::string value = actor.context.NewValue();
  const bool conditional = actor.chance.Of(0.2);
  Json entry = actor.BeginPut(conditional ? "CompareAndSet" : "Put", key, value);
  options.timeout = actor.AnyTimeout();
  entry["timeout_ms"] = options.timeout.count();
  entry.update(fields);
  if (actor.chance.Of(0.1)) options.cancellation = Cancellation::Make();

  const auto session_usable = std::make_shared<std::promise<bool>>();
  std::future<bool> ended = session_usable->get_future();
  const auto record = [&actor, entry, key, session_usable](const Result<WriteReply>& reply) {
    EndKeyWrite(actor, entry, key, reply);
    session_usable->set_value(reply || reply.error().code != ErrorCode::kOutOfOrder);
  };
  if (conditional) {
    actor.client.AsyncCompareAndSet(key, Absent{}, value, options, record);
  } else {
    actor.client.AsyncPut(key, value, options, record);
  }
  if (options.cancellation) {
    actor.PauseUpTo(actor.Millis({1, 100}));
    options.cancellation.Cancel();
  }
  return ended;
}

// Only the last call is recorded, because its result must account for the earlier ones.
void PutRepeatedly(const Actor& actor) {
  const std::string key = actor.AnyKey();
  const std::string value = actor.context.NewValue();
  const Json entry = actor.BeginPut("Put with an idempotency key", key, value);
  const auto put = [&] {
    return actor.client.Put(key, value, {.timeout = actor.AnyTimeout(), .idempotency_key = value});
  };
  static_cast<void>(put());
  actor.PauseUpTo(milliseconds(200));
  EndKeyWrite(actor, entry, key, put());
}

void DeleteKey(const Actor& actor) {
  const std::string key = actor.AnyKey();
  Json entry = actor.Begin("Delete");
  entry["steps"].push_back(Json::array({"delete", Describe(Range::Key(key))}));
  EndKeyWrite(actor, entry, key, actor.client.Delete(key));
}

// Deletes the kManyKeys keys under the prefix. In an ordered session, a put follows at once.
void ClearRange(const Actor& actor, const std::string& prefix, const std::string& value) {
  WriteOptions options{.timeout = kLargeWriteTimeout};
  if (actor.chance.Of(0.5)) {
    options.session = actor.client.OpenSession({.ordered = true}).value_or(Session());
  }
  WriteOptions keyed = options;
  if (actor.chance.Of(0.5)) keyed.idempotency_key = value;
  const Range range = Range::Prefix(prefix);
  Json entry = actor.Begin("DeleteAll");
  auto cleared = actor.client.AsyncDeleteAll(range, keyed, boost::asio::use_future);
  if (options.session) {
    const std::string key = actor.context.Track(prefix + "later");
    static_cast<void>(actor.client.Put(key, actor.context.NewValue(), options));
  }
  const Result<DeleteRangeReply> reply = cleared.get();
  entry.update({{"range", Describe(range)}, {"filled", kManyKeys}});
  if (reply) {
    entry.update({{"result", "ok"}, {"index", reply->write.revision}, {"deleted", reply->deleted}});
  } else {
    entry["result"] = reply.error().maybe_applied() ? "info" : "fail";
  }
  actor.End("clear", std::move(entry));
}

}  // namespace

void WriteOnce(const Actor& actor) {
  if (actor.chance.Of(0.1)) return PutRepeatedly(actor);
  if (actor.chance.Of(0.2)) return DeleteKey(actor);
  StartWrite(actor, {}, Json::object()).wait();
}

void WriteInSession(const Actor& actor) {
  const bool ordered = actor.chance.Of(0.6);
  const auto session =
      actor.client.OpenSession({.ttl = actor.Millis({1000, 30'000, 30'000}), .ordered = ordered});
  const std::int64_t end = actor.AnyTimeWithin(milliseconds(4000));
  int order = 0;
  for (bool usable = session.has_value(); usable && actor.Before(end) && !session->lost();) {
    std::vector<std::future<bool>> writes(1 + actor.chance.Below(4));
    for (auto& write : writes) {
      Json fields = {{"session", session->id()}};
      if (ordered) fields["order"] = ++order;
      write = StartWrite(actor, {.session = *session}, fields);
    }
    for (auto& write : writes) usable = write.get() && usable;
    actor.PauseUpTo(milliseconds(500));
  }
}

void WriteAndClose(const Actor& actor) {
  Client client(actor.context.OptionsOf(actor.number));
  const Actor owner{actor.context, actor.chance, std::stoull(actor.context.NewValue()), client};
  StartWrite(owner, {}, Json::object()).wait();
  const std::future<bool> last = StartWrite(owner, {}, Json::object());
  actor.PauseUpTo(milliseconds(2));
  client.Close();
  last.wait();
}

void WriteBallast(const Actor& actor) {
  static_cast<void>(actor.client.Put(kBallast, std::string(kBallastBytes, '.')));
}

void WriteTail(const Actor& actor) {
  constexpr std::uint64_t kKeys = 12;
  for (const std::int64_t end = actor.AnyTimeWithin(milliseconds(2000)); actor.Before(end);) {
    const std::string key = actor.context.Track(kTail + std::to_string(actor.chance.Below(kKeys)));
    const std::string value = actor.context.NewValue();
    const Json entry = actor.BeginPut("Put", key, value);
    EndKeyWrite(actor, entry, key, actor.client.Put(key, value));
    actor.PauseUpTo(milliseconds(50));
  }
}

void WriteManyKeys(const Actor& actor) {
  const std::string value = actor.context.NewValue();
  const std::string prefix = kLarge + value + '/';
  RangeTransaction fill;
  for (int i = 0; i < kManyKeys; ++i) {
    fill.Then(Change::Put(actor.context.Track(prefix + std::to_string(i)), value));
  }
  if (!actor.client.ExecuteRange(fill, {.timeout = kLargeWriteTimeout})) return;

  ClearRange(actor, prefix, value);
}

void WriteLongValues(const Actor& actor) {
  const std::string key = actor.context.Track(std::string(kLarge) + "long");
  for (int i = 0; i < 2; ++i) {
    const std::string value = actor.context.NewValue() + std::string(kLongValueBytes, '.');
    const Json entry = actor.BeginPut("Put", key, value);
    actor.EndWrite(entry, actor.client.Put(key, value, {.timeout = kLargeWriteTimeout}));
  }
}

}  // namespace quorate::library
