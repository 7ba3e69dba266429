#include "src/etcd_api/kv/compaction.h"

#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <memory>

#include "src/etcd_api/kv/responses.h"

namespace quorate::etcd_api::kv {
namespace {

// Each poll costs a request, and a physical compaction is answered up to this much late.
constexpr std::chrono::milliseconds kRemovalPollInterval{20};

void ReplyToCompact(const Exchange& exchange, std::uint64_t index) {
  pb::CompactionResponse response;
  exchange.SetHeader(index, *response.mutable_header());
  exchange.Reply(response);
}

// The leader removes the changes below the floor in the background.
void AwaitRemoval(const ExchangePtr& exchange, std::uint64_t floor) {
  if (exchange->call->ended()) return;
  exchange->client().AsyncReadHistory(
      exchange->options<ReadOptions>(), [exchange, floor](const Result<HistoryPage>& state) {
        if (!state) {  // an error such as `no leader` would say that nothing was executed
          return exchange->Fail(EtcdError(Code::kUnavailable, "request timed out",
                                          "the floor was raised, but the removal of old changes "
                                          "could not be confirmed: " +
                                              quorate::ToString(state.error())));
        }
        if (state->status.removed_below >= floor) {
          return ReplyToCompact(*exchange, state->certificate.applied_index);
        }
        auto timer =
            std::make_shared<boost::asio::steady_timer>(exchange->node.loop, kRemovalPollInterval);
        timer->async_wait(
            [exchange, floor, timer](auto /*error*/) { AwaitRemoval(exchange, floor); });
      });
}

void RaiseFloor(const ExchangePtr& exchange, std::uint64_t floor, bool physical) {
  exchange->client().AsyncCompactHistory(floor, exchange->options<CallOptions>(),
                                         [exchange, floor, physical](Result<HistoryReply> reply) {
                                           if (!reply) return exchange->Fail(reply.error());
                                           if (physical) return AwaitRemoval(exchange, floor);
                                           ReplyToCompact(*exchange, reply->write.revision);
                                         });
}

}  // namespace

Validation<Status> ValidateCompaction(std::int64_t revision, std::uint64_t floor,
                                      std::uint64_t current) {
  const auto index = static_cast<std::uint64_t>(revision);
  if (revision <= 0 || index < floor || (index == floor && index < current)) {
    return std::unexpected(CompactedStatus(floor));
  }
  if (index > current) return std::unexpected(FutureRevisionStatus(current));
  return {};
}

void HandleCompact(const ExchangePtr& exchange, const pb::CompactionRequest& request) {
  exchange->client().AsyncReadHistory(
      exchange->options<ReadOptions>(),
      [exchange, revision = request.revision(),
       physical = request.physical()](const Result<HistoryPage>& state) {
        if (!state) return exchange->Fail(state.error());
        // A new etcd accepts these two revisions, which remove nothing.
        const bool never_compacted = state->status.floor == 1 && state->status.removed_below == 1;
        if (never_compacted && revision == 0) {
          return ReplyToCompact(*exchange, state->certificate.applied_index);
        }
        if (never_compacted && revision == 1) return RaiseFloor(exchange, 1, physical);
        const auto valid =
            ValidateCompaction(revision, state->status.floor, state->certificate.applied_index);
        if (!valid) return exchange->Fail(valid.error());
        RaiseFloor(exchange, static_cast<std::uint64_t>(revision), physical);
      });
}

}  // namespace quorate::etcd_api::kv
