#include "src/etcd_api/kv/range_stream.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "src/etcd_api/kv/read_level.h"
#include "src/etcd_api/kv/read_state.h"
#include "src/etcd_api/kv/responses.h"
#include "src/etcd_api/kv/selection.h"
#include "src/etcd_api/kv/validation.h"

namespace quorate::etcd_api::kv {
namespace {

// The node also ends a page at about kChunkBytes.
constexpr std::uint64_t kFirstChunkItems = 500;
constexpr std::uint64_t kLaterChunkItems = 10'000;
constexpr std::size_t kChunkBytes = 1 << 20;

// Kubernetes falls back on Range after UNIMPLEMENTED.
Validation<Status> ValidateForStream(const pb::RangeRequest& request) {
  if (auto valid = Validate(request); !valid) return valid;
  if (request.sort_target() != pb::SortTarget::KEY || request.sort_order() == pb::DESCEND) {
    return std::unexpected(
        Status{Code::kUnimplemented, "RangeStream does not support custom sort orders"});
  }
  if (request.min_mod_revision() != 0 || request.max_mod_revision() != 0 ||
      request.min_create_revision() != 0 || request.max_create_revision() != 0) {
    return std::unexpected(
        Status{Code::kUnimplemented, "RangeStream does not support revision filters"});
  }
  return {};
}

class RangeStream final : public Call::Listener, public std::enable_shared_from_this<RangeStream> {
 public:
  RangeStream(ExchangePtr exchange, ListsPtr lists)
      : exchange_(std::move(exchange)), lists_(std::move(lists)) {}

  void OnMessage(std::string_view message) override;
  void OnWritable() override {
    if (std::exchange(awaits_reader_, false)) Continue();
  }

 private:
  void OnState(const ReadReply& state, std::uint64_t floor);
  void Continue();
  void ReadPage();
  void OnPage(ScanPage& page);
  void CountRest();
  void End(std::uint64_t rest);

  const ExchangePtr exchange_;
  const ListsPtr lists_;
  RangeRead read_;             // its first key advances, and `as_of` becomes the revision
  std::uint64_t current_ = 0;  // the revision of the header
  std::uint64_t sent_ = 0;     // records
  bool awaits_reader_ = false;
  pb::RangeStreamResponse chunk_;
};

void RangeStream::OnMessage(std::string_view message) {
  pb::RangeRequest request;
  if (!request.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
    return exchange_->Fail(MalformedRequestStatus());
  }
  if (const auto valid = ValidateForStream(request); !valid) return exchange_->Fail(valid.error());
  if (request.revision() < 0) request.set_revision(0);
  read_ = ToQuery(request, *exchange_->keys).read;
  const Freshness freshness = FreshnessOf(*exchange_, request.serializable());
  const Level& level = freshness.level;
  if (level.as_of && read_.as_of == 0) read_.as_of = level.as_of->index;
  FindReadState(exchange_, level, FootprintOf(request, *exchange_->keys),
                [self = shared_from_this(), gap = freshness.gap](const ReadReply& state,
                                                                 std::uint64_t floor) {
                  self->exchange_->node.reported.OnLocalRead(gap, state.certificate.applied_index);
                  self->OnState(state, floor);
                });
}

void RangeStream::OnState(const ReadReply& state, std::uint64_t floor) {
  current_ = state.certificate.applied_index;
  if (read_.as_of > current_) return exchange_->Fail(FutureRevisionStatus(current_));
  if (read_.as_of != 0 && read_.as_of < floor) {
    return exchange_->Fail(CompactedStatus(floor));
  }
  if (read_.as_of == 0) read_.as_of = current_;
  exchange_->node.reported.Record(current_);  // the records come before the header
  exchange_->AddCertificate(state.certificate, state.position());
  if (!read_.keys.last) read_.keys.last = BoundAfter(read_.keys.first);
  SelectsNothing(read_.keys) ? End(0) : Continue();
}

void RangeStream::Continue() {
  if (exchange_->call->ended()) return;
  if (read_.count_only) return CountRest();
  awaits_reader_ = !exchange_->call->writable();
  if (!awaits_reader_) ReadPage();
}

void RangeStream::ReadPage() {
  const auto again = [self = shared_from_this()] { self->ReadPage(); };
  if (!exchange_->ReserveOrRepeat(kChunkBytes, again)) return;
  const std::uint64_t most = sent_ == 0 ? kFirstChunkItems : kLaterChunkItems;
  auto options = exchange_->options<ScanOptions>();
  options.Level(AsOf(read_.as_of)).KeysOnly(read_.keys_only).SinglePage();
  options.node = exchange_->node.id;
  options.page_items =
      static_cast<std::uint32_t>(read_.limit == 0 ? most : std::min(most, read_.limit - sent_));
  const bool modest = exchange_->call->memory()->IsModest(0);
  const PageQueues& queues = modest ? lists_->modest_callers : lists_->other_callers;
  (sent_ == 0 ? queues.first : queues.later)
      ->Read({exchange_, Range{read_.keys.first, read_.keys.last.value_or("")}, std::move(options),
              /*kept_view=*/0, [self = shared_from_this()](Result<ScanPage> page) {
                page ? self->OnPage(*page) : self->exchange_->Fail(page.error());
              }});
}

void RangeStream::OnPage(ScanPage& page) {
  exchange_->permit.LeaveLane();  // a slow reader must not delay other calls
  sent_ += page.items.size();
  for (Item& item : page.items) {
    exchange_->keys->ToKeyValue(std::move(item), *chunk_.mutable_range_response()->add_kvs());
  }
  if (page.resume.empty()) return End(0);
  read_.keys.first = std::move(page.resume);
  // Kubernetes stops reading at the limit, so the chunk that reaches it must be the last.
  if (read_.limit != 0 && sent_ == read_.limit) return CountRest();
  if (!page.items.empty()) exchange_->Send(std::exchange(chunk_, {}));
  Continue();
}

void RangeStream::CountRest() {
  const Query query{.read = {.keys = read_.keys, .count_only = true, .as_of = read_.as_of}};
  Execute(std::make_shared<View>(exchange_, lists_), query, {{read_.keys, read_.as_of}},
          [self = shared_from_this()](const Result<RangeResult>& rest) {
            rest ? self->End(rest->count) : self->exchange_->Fail(rest.error());
          });
}

// As in etcd, only the last chunk has a header and a count.
void RangeStream::End(std::uint64_t rest) {
  pb::RangeResponse& last = *chunk_.mutable_range_response();
  exchange_->SetHeader(current_, *last.mutable_header());
  last.set_count(static_cast<std::int64_t>(sent_ + rest));
  last.set_more(rest > 0 && !read_.count_only);
  exchange_->Reply(std::exchange(chunk_, {}));
}

}  // namespace

std::shared_ptr<Call::Listener> StartRangeStream(ExchangePtr exchange, ListsPtr lists) {
  return std::make_shared<RangeStream>(std::move(exchange), std::move(lists));
}

}  // namespace quorate::etcd_api::kv
