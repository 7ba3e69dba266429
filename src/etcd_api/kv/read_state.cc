#include "src/etcd_api/kv/read_state.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "client/types/level.h"
#include "src/etcd_api/kv/read_level.h"
#include "src/etcd_api/kv/selection.h"

namespace quorate::etcd_api::kv {
namespace {

// A check visits each key, to see that none can expire. This bounds the work that is wasted on a
// range that turns out to need a confirmation.
constexpr std::uint32_t kMaxKeysPerCheck = 1'000;
// As many as one branch of a Txn may have by default. More checks cost more than a confirmation.
constexpr std::size_t kMaxChecks = 128;

// These return false if the whole state must be current.
bool AddToFootprint(KeyOrRange keys, Footprint& footprint) {
  const auto is_same = [&keys](const KeyOrRange& other) {
    return other.first == keys.first && other.last == keys.last;
  };
  if (!SelectsNothing(keys) && std::ranges::none_of(footprint, is_same)) {
    footprint.push_back(std::move(keys));
  }
  return footprint.size() <= kMaxChecks;
}

bool AddToFootprint(const pb::RangeRequest& range, const KeySpace& space, Footprint& footprint) {
  return range.revision() == 0 &&
         AddToFootprint(Select(space, range.key(), range.range_end()), footprint);
}

bool AddToFootprint(const pb::TxnRequest& txn, const KeySpace& space, Footprint& footprint) {
  const auto add_compare = [&](const pb::Compare& compare) {
    return AddToFootprint(Select(space, compare.key(), compare.range_end()), footprint);
  };
  const auto add_operation = [&](const pb::RequestOp& operation) {
    return operation.has_request_range()
               ? AddToFootprint(operation.request_range(), space, footprint)
               : AddToFootprint(operation.request_txn(), space, footprint);
  };
  return std::all_of(txn.compare().begin(), txn.compare().end(), add_compare) &&
         std::all_of(txn.success().begin(), txn.success().end(), add_operation) &&
         std::all_of(txn.failure().begin(), txn.failure().end(), add_operation);
}

void FindWholeState(const ExchangePtr& exchange, const Level& level, StateHandler done) {
  exchange->reads->AsyncReadHistory(
      *exchange->user, exchange->client(), LocalReadOptions(*exchange, level),
      [exchange, done = std::move(done)](const Result<HistoryPage>& state) {
        state ? done(*state, state->status.floor) : exchange->Fail(state.error());
      });
}

void CheckFootprint(const ExchangePtr& exchange, const Level& level, Footprint rest,
                    StateHandler done) {
  const Range range{rest.back().first, rest.back().last.value_or(BoundAfter(rest.back().first))};
  rest.pop_back();
  auto options = exchange->options<ScanOptions>();
  options.Level(level).PageItems(kMaxKeysPerCheck).SinglePage();
  options.count_only = true;
  options.node = exchange->node.id;
  auto on_page = [exchange, level, rest = std::move(rest),
                  done = std::move(done)](const Result<ScanPage>& page) mutable {
    if (!page) {
      if (page.error().error_class != ErrorClass::kFinal) return exchange->Fail(page.error());
      // The error may concern a branch that is not taken.
      return FindWholeState(exchange, level & kStrong, std::move(done));
    }
    // A check that was not local was confirmed, which covers all other keys too.
    if (rest.empty() || !page->certificate.keys_current) return done(*page, /*floor=*/0);
    CheckFootprint(exchange, level, std::move(rest), std::move(done));
  };
  exchange->client().AsyncScan(range, options, std::move(on_page));
}

}  // namespace

Footprint FootprintOf(const pb::RangeRequest& request, const KeySpace& space) {
  Footprint footprint;
  if (!AddToFootprint(request, space, footprint)) footprint.clear();
  return footprint;
}

Footprint FootprintOf(const pb::TxnRequest& request, const KeySpace& space) {
  Footprint footprint;
  if (!AddToFootprint(request, space, footprint)) footprint.clear();
  return footprint;
}

void FindReadState(const ExchangePtr& exchange, const Level& level, Footprint footprint,
                   StateHandler done) {
  const auto is_global = [&](const KeyOrRange& keys) { return IsGlobal(exchange->node, keys); };
  switch (internal::KindOf(level)) {
    case LevelKind::kStrongLocal:
      if (footprint.empty() || !std::ranges::all_of(footprint, is_global)) {
        return FindWholeState(exchange, level & kStrong, std::move(done));
      }
      return CheckFootprint(exchange, level, std::move(footprint), std::move(done));
    case LevelKind::kAsOf:
      return FindWholeState(exchange, {.token = level.as_of, .on_unmet = level.on_unmet},
                            std::move(done));
    case LevelKind::kStrong:
    case LevelKind::kBounded:
    case LevelKind::kSession:
    case LevelKind::kEventual:
      return FindWholeState(exchange, level, std::move(done));
  }
}

}  // namespace quorate::etcd_api::kv
