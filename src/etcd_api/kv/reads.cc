#include "src/etcd_api/kv/reads.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/types/level.h"
#include "src/etcd_api/kv/comparison.h"
#include "src/etcd_api/kv/key_read.h"
#include "src/etcd_api/kv/read_level.h"
#include "src/etcd_api/kv/read_state.h"
#include "src/etcd_api/kv/responses.h"
#include "src/etcd_api/kv/selection.h"
#include "src/etcd_api/kv/validation.h"

namespace quorate::etcd_api::kv {
namespace {

// A read of the current state starts again if a compaction passes its revision.
constexpr int kMaxReadAttempts = 10;

// Unlike in etcd, a transaction that only compares is linearizable.
bool IsSerializable(const pb::TxnRequest& request) {
  const auto all_serializable = [](const Operations& operations) {
    return std::all_of(operations.begin(), operations.end(), [](const pb::RequestOp& operation) {
      return operation.request_range().serializable();
    });
  };
  return request.success_size() + request.failure_size() > 0 &&
         all_serializable(request.success()) && all_serializable(request.failure());
}

// Returns the single keys that a small transaction compares, or that it reads if it compares
// nothing. The result is empty if any part may name a revision, which must be checked against the
// floor.
std::vector<std::string> KeysToPrefetch(const pb::TxnRequest& request, const KeySpace& space) {
  constexpr std::size_t kMaxKeys = 16;
  for (const Operations* branch : {&request.success(), &request.failure()}) {
    for (const pb::RequestOp& operation : *branch) {
      if (!operation.has_request_range() || operation.request_range().revision() != 0) return {};
    }
  }
  std::vector<std::string> keys;
  const auto add = [&](const auto& part) {
    if (!part.range_end().empty() || keys.size() == kMaxKeys) return;
    KeyOrRange selected = Select(space, part.key(), part.range_end());
    if (!selected.last && std::ranges::find(keys, selected.first) == keys.end()) {
      keys.push_back(std::move(selected.first));
    }
  };
  for (const pb::Compare& compare : request.compare()) add(compare);
  if (request.compare().empty()) {
    for (const pb::RequestOp& operation : request.success()) add(operation.request_range());
  }
  return keys;
}

// The result is empty if the footprint has a range.
std::vector<std::string> SingleKeysOf(const Footprint& footprint) {
  std::vector<std::string> keys;
  for (const KeyOrRange& part : footprint) {
    if (part.last) return {};
    keys.push_back(part.first);
  }
  return keys;
}

// Finds a state that meets the level, and then executes one comparison or range at a time on it.
// Only the first step waits for other nodes, so a missing quorum does not hold up the page queues.
class ReadOnlyTxn : public std::enable_shared_from_this<ReadOnlyTxn> {
 public:
  ReadOnlyTxn(const ExchangePtr& exchange, ListsPtr lists, pb::TxnRequest request, Form form)
      : exchange_(exchange),
        lists_(std::move(lists)),
        request_(std::move(request)),
        form_(form),
        freshness_(FreshnessOf(*exchange, IsSerializable(request_))) {}

  void Start();

 private:
  // The progress within one transaction.
  struct Frame {
    const pb::TxnRequest* request;
    pb::TxnResponse* response;
    int compared = 0;
  };

  bool MayReadLaterState() const;
  std::vector<std::string> FirstKeys() const;
  void ReadFirstKeys(const std::vector<std::string>& keys, const gateway::LocalReads::Proof& proof);
  void OnKeys(const std::vector<std::string>& keys, Result<MultiGetReply>& reply);
  void UseKeys(const ReadReply& state, const std::vector<std::string>& keys,
               std::vector<Item> items);
  void UseState(const ReadReply& reply);
  void FindState();
  void OnState(const ReadReply& state, std::uint64_t floor);
  void Enter(const pb::TxnRequest& request, pb::TxnResponse& response);
  void Continue();
  std::optional<Part> Upcoming(std::size_t ahead) const;
  void Compare(const pb::Compare& compare);
  void Read(const pb::RangeRequest& request, pb::ResponseOp& response);
  void OnError(const Error& error, bool named_revision);

  const ExchangePtr exchange_;
  const ListsPtr lists_;
  const pb::TxnRequest request_;
  const Form form_;
  const Freshness freshness_;
  const Level& level_ = freshness_.level;
  const LevelKind kind_ = internal::KindOf(level_);
  const Footprint footprint_ =
      kind_ == LevelKind::kStrongLocal ? FootprintOf(request_, *exchange_->keys) : Footprint();
  int overtaken_ = 0;
  ViewPtr view_;
  std::uint64_t current_ = 0;  // the revision of the headers
  std::uint64_t floor_ = 0;
  pb::TxnResponse response_;
  std::vector<Frame> frames_;
};

// A scan of the current state is cheaper than one as of a revision. It is at least as new as the
// state that met the level, but has no certificate that says so.
bool ReadOnlyTxn::MayReadLaterState() const {
  if (form_ != Form::kOnlyOperation || exchange_->requested_level) return false;
  const pb::RangeRequest& range = request_.success(0).request_range();
  return range.revision() == 0 &&
         !SelectsNothing(Select(*exchange_->keys, range.key(), range.range_end()));
}

// The keys whose read also finds the state for the later steps, if there are such keys.
std::vector<std::string> ReadOnlyTxn::FirstKeys() const {
  switch (kind_) {
    case LevelKind::kStrongLocal:  // It proves nothing about other keys.
      return SingleKeysOf(footprint_);
    case LevelKind::kAsOf:
      return {};
    case LevelKind::kStrong:
    case LevelKind::kBounded:
    case LevelKind::kSession:
    case LevelKind::kEventual:
      break;
  }
  return KeysToPrefetch(request_, *exchange_->keys);
}

void ReadOnlyTxn::Start() {
  response_.Clear();
  frames_.clear();
  Enter(request_, response_);
  view_ = std::make_shared<View>(exchange_, lists_);
  view_->upcoming = [this](std::size_t ahead) { return Upcoming(ahead); };
  view_->operations =
      static_cast<std::size_t>(std::max({request_.success_size(), request_.failure_size(), 1}));
  const bool is_met = !level_.max_age && (!level_.token || exchange_->is_confirmed());
  if (is_met && MayReadLaterState()) return Continue();
  std::vector<std::string> keys = FirstKeys();
  if (keys.empty()) return FindState();
  if (kind_ != LevelKind::kStrong) return ReadFirstKeys(keys, nullptr);
  exchange_->reads->Confirm(
      *exchange_->user, LocalReadOptions(*exchange_, level_),
      std::bind_front(&ReadOnlyTxn::ReadFirstKeys, shared_from_this(), std::move(keys)));
}

// On this thread, one key is enough to find the state, unless the level covers only that key.
void ReadOnlyTxn::ReadFirstKeys(const std::vector<std::string>& keys,
                                const gateway::LocalReads::Proof& proof) {
  ReadOptions options = LocalReadOptions(*exchange_, level_);
  std::optional<GetReply> local;
  if (kind_ != LevelKind::kStrongLocal) {
    local = exchange_->reads->TryGet(*exchange_->user, keys.front(), options, proof);
  }
  if (local) {
    std::vector<Item> items;
    if (local->found) items.push_back(ToItem(keys.front(), *local));
    return UseKeys(*local, {keys.front()}, std::move(items));
  }
  // A requested level needs a certificate of its own.
  if (proof && !exchange_->requested_level) options.level = AtLeast(proof->position());
  exchange_->client().AsyncMultiGet(keys, options,
                                    [self = shared_from_this(), keys](Result<MultiGetReply> reply) {
                                      self->OnKeys(keys, reply);
                                    });
}

// After a final error, such as records that are too large together, the keys are read one by one.
void ReadOnlyTxn::OnKeys(const std::vector<std::string>& keys, Result<MultiGetReply>& reply) {
  if (!reply) {
    return reply.error().error_class == ErrorClass::kFinal ? FindState()
                                                           : exchange_->Fail(reply.error());
  }
  UseKeys(*reply, keys, std::move(reply->items));
}

void ReadOnlyTxn::UseKeys(const ReadReply& state, const std::vector<std::string>& keys,
                          std::vector<Item> items) {
  if (!HaveVersions(items)) return FindState();
  UseState(state);
  view_->prefetched.Replace(view_->revision, keys, std::move(items));
  Continue();
}

void ReadOnlyTxn::UseState(const ReadReply& reply) {
  view_->revision = current_ = reply.certificate.applied_index;
  view_->proof = reply;
}

void ReadOnlyTxn::FindState() {
  FindReadState(exchange_, level_, footprint_,
                std::bind_front(&ReadOnlyTxn::OnState, shared_from_this()));
}

void ReadOnlyTxn::OnState(const ReadReply& state, std::uint64_t floor) {
  current_ = state.certificate.applied_index;
  floor_ = floor;
  if (level_.as_of) {
    view_->revision = level_.as_of->index;
    if (view_->revision < floor_) return exchange_->Fail(CompactedStatus(floor_));
  } else if (!MayReadLaterState()) {
    UseState(state);
  }
  Continue();
}

void ReadOnlyTxn::Enter(const pb::TxnRequest& request, pb::TxnResponse& response) {
  response.set_succeeded(true);
  frames_.push_back({&request, &response});
}

void ReadOnlyTxn::Continue() {
  while (!frames_.empty()) {
    Frame& frame = frames_.back();
    pb::TxnResponse& response = *frame.response;
    if (response.succeeded() && frame.compared < frame.request->compare_size()) {
      return Compare(frame.request->compare(frame.compared++));
    }
    const Operations& branch =
        response.succeeded() ? frame.request->success() : frame.request->failure();
    if (response.responses_size() == branch.size()) {
      frames_.pop_back();
      continue;
    }
    const pb::RequestOp& operation = branch[response.responses_size()];
    pb::ResponseOp& result = *response.add_responses();
    if (operation.has_request_range()) return Read(operation.request_range(), result);
    Enter(operation.request_txn(), *result.mutable_response_txn());
    SetRevision(current_, result);
  }
  exchange_->node.reported.OnLocalRead(freshness_.gap, current_);
  const ReadReply& proof = view_->proof;
  if (proof.certificate.node != 0) exchange_->AddCertificate(proof.certificate, proof.position());
  Reply(*view_, form_, current_, response_);
}

// The branch is unknown during the comparisons, and a nested transaction looks ahead by itself.
std::optional<Part> ReadOnlyTxn::Upcoming(std::size_t ahead) const {
  const auto& [request, response, compared] = frames_.back();
  if (response->responses().empty()) {
    const int position = compared - 1 + static_cast<int>(ahead);
    if (position >= request->compare_size()) return std::nullopt;
    const pb::Compare& compare = request->compare(position);
    return Part{Select(*exchange_->keys, compare.key(), compare.range_end())};
  }
  const Operations& branch = response->succeeded() ? request->success() : request->failure();
  const int position = response->responses_size() - 1 + static_cast<int>(ahead);
  if (position >= branch.size() || !branch[position].has_request_range()) return std::nullopt;
  Query query = ToQuery(branch[position].request_range(), *exchange_->keys);
  return Part{std::move(query.read.keys), query.read.as_of};
}

// Looks for a record that violates the comparison.
void ReadOnlyTxn::Compare(const pb::Compare& compare) {
  const KeyOrRange keys = Select(*exchange_->keys, compare.key(), compare.range_end());
  Query query{.read = {.keys = keys, .limit = 1, .keys_only = compare.target() != pb::VALUE},
              .filter = [&compare](const Item& item) { return !HoldsFor(compare, item); }};
  Execute(view_, std::move(query), {{keys}},
          [self = shared_from_this(), &compare](const Result<RangeResult>& result) {
            if (!result) return self->OnError(result.error(), /*named_revision=*/false);
            self->frames_.back().response->set_succeeded(
                result->count == 0 ? HoldsWithoutKeys(compare) : result->items.empty());
            self->Continue();
          });
}

void ReadOnlyTxn::Read(const pb::RangeRequest& request, pb::ResponseOp& response) {
  Query query = ToQuery(request, *exchange_->keys);
  const Part part{query.read.keys, query.read.as_of};
  const bool named_revision = part.revision != 0;
  if (part.revision == kUnreadableIndex) return exchange_->Fail(CompactedStatus(floor_));
  if (part.revision > current_) return exchange_->Fail(FutureRevisionStatus(current_));
  if (named_revision && part.revision < floor_) return exchange_->Fail(CompactedStatus(floor_));
  response.mutable_response_range();
  Execute(
      view_, std::move(query), {part},
      [self = shared_from_this(), &response, named_revision](Result<RangeResult>&& result) {
        if (!result) return self->OnError(result.error(), named_revision);
        self->current_ = std::max(self->current_, self->view_->revision);
        FillResponse(std::move(*result), *self->exchange_->keys, response);
        SetRevision(self->current_, response);
        self->Continue();
      },
      &response);
}

void ReadOnlyTxn::OnError(const Error& error, bool named_revision) {
  if (error.cause == ErrorCause::kResultLimit) {
    view_->Release();
    pb::TxnResponse().Swap(&response_);
    return exchange_->Repeat(error.have, [self = shared_from_this()] { self->Start(); });
  }
  if (error.code != ErrorCode::kCompacted || named_revision || level_.as_of) {
    return exchange_->Fail(error);
  }
  if (++overtaken_ < kMaxReadAttempts) return Start();
  exchange_->Fail(EtcdError(Code::kUnavailable, "request timed out",
                            "compactions overtook every attempt to read the current state"));
}

}  // namespace

void HandleRange(const ExchangePtr& exchange, const ListsPtr& lists, pb::RangeRequest& request) {
  if (request.revision() < 0) request.set_revision(0);
  if (request.range_end().empty() && request.revision() == 0) {
    if (Query query = ToQuery(request, *exchange->keys); !query.read.keys.last) {
      return ReadKey(exchange, std::move(query), FreshnessOf(*exchange, request.serializable()));
    }
  }
  pb::TxnRequest txn;
  txn.add_success()->mutable_request_range()->Swap(&request);
  std::make_shared<ReadOnlyTxn>(exchange, lists, std::move(txn), Form::kOnlyOperation)->Start();
}

void HandleReadOnlyTxn(const ExchangePtr& exchange, const ListsPtr& lists,
                       pb::TxnRequest& request) {
  std::make_shared<ReadOnlyTxn>(exchange, lists, std::move(request), Form::kTxn)->Start();
}

}  // namespace quorate::etcd_api::kv
