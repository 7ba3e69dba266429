// Writes that are submitted while earlier writes of their key are unanswered.
#include <boost/asio/use_future.hpp>
#include <cstddef>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "jepsen/workload/library/keys.h"
#include "jepsen/workload/library/roles.h"

namespace quorate::library {
namespace pipelines {
namespace {

// This needs two steps.
constexpr int kKeysToDelete = 1'010;

// Puts of different sizes are different kinds of writes, which an overload separates.
std::future<void> StartPut(const Actor& actor, const std::string& key, std::size_t position,
                           WriteOptions options) {
  const std::string number = actor.context.NewValue();
  const std::string value = number + std::string(actor.chance.Of(0.2) ? 1'500 : 0, '.');
  if (!options.session && actor.chance.Of(0.5)) options.idempotency_key = number;
  Json entry = actor.BeginPut("A pipelined put", key, value);
  entry.update({{"pipeline", key},
                {"position", position},
                {"timeout_ms", options.timeout.count()},
                {"resendable", options.session || !options.idempotency_key.empty()}});
  if (actor.context.HasBug("never-resent")) options.idempotency_key.clear();
  const auto ended = std::make_shared<std::promise<void>>();
  std::future<void> future = ended->get_future();
  const auto record = [&actor, entry, ended](const Result<WriteReply>& reply) {
    actor.EndWrite(entry, reply);
    ended->set_value();
  };
  actor.client.AsyncPut(key, value, options, record);
  return future;
}

}  // namespace
}  // namespace pipelines

void WritePipeline(const Actor& actor) {
  const std::string key = actor.context.Track(kPrivate + actor.context.NewValue());
  const bool ordered = actor.chance.Of(0.2);
  Session session;
  if (ordered || actor.chance.Of(0.4)) {
    const auto opened = actor.client.OpenSession({.ordered = ordered});
    if (!opened) return;
    session = *opened;
  }
  const milliseconds timeout = actor.Millis({1000, 4000, 12'000});
  std::vector<std::future<void>> puts(2 + actor.chance.Below(14));
  for (std::size_t position = 0; position < puts.size(); ++position) {
    WriteOptions options{.timeout = timeout};
    if (ordered || actor.chance.Of(0.7)) options.session = session;
    puts[position] = pipelines::StartPut(actor, key, position, std::move(options));
    if (actor.chance.Of(0.3)) actor.PauseUpTo(milliseconds(30));
  }
  for (const auto& put : puts) put.wait();
}

void RefillBehindSteps(const Actor& actor) {
  const std::string prefix = kSteps + actor.context.NewValue() + '/';
  WriteOptions options{.timeout = milliseconds(5'000)};
  RangeTransaction fill;
  for (int i = 0; i < pipelines::kKeysToDelete; ++i) {
    fill.Then(Change::Put(prefix + std::to_string(i), "."));
  }
  if (!actor.client.ExecuteRange(fill, options)) return;
  if (actor.chance.Of(0.6)) {
    const auto opened = actor.client.OpenSession({.ordered = actor.chance.Of(0.5)});
    if (!opened) return;
    options.session = *opened;
  }

  Json entry = actor.Begin("A put behind DeleteAllInSteps");
  auto deletion =
      actor.client.AsyncDeleteAllInSteps(Range::Prefix(prefix), options, boost::asio::use_future);
  const bool holds_nothing = actor.context.HasBug("steps-hold-nothing");
  if (holds_nothing || actor.chance.Of(0.5)) options.session = {};
  Client& writer = holds_nothing ? actor.context.client(actor.number + kSites) : actor.client;
  auto refill = writer.AsyncPut(prefix + "last", ".", options, boost::asio::use_future);
  const Result<DeleteRangeReply> steps = deletion.get();
  const Result<WriteReply> put = refill.get();
  if (!steps || !put) return;
  entry.update({{"index", put->revision}, {"last_step", steps->write.revision}});
  actor.End("refill", std::move(entry));
}

}  // namespace quorate::library
