#include "client/recipes/key_follower.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>

#include "client/common/situation.h"
#include "client/recipes/calls.h"
#include "client/recipes/composed_operation.h"
#include "client/recipes/lock_keys.h"

namespace quorate::internal {

namespace {

// How long a recipe polls before it tries to watch again.
constexpr std::chrono::seconds kPollTimeAfterFailure{1};
constexpr std::chrono::seconds kPollTimeAfterDenial{30};

class KeyFollower final : public ComposedOperation<Token> {
 public:
  explicit KeyFollower(FollowedKeys followed) : followed_(std::move(followed)) {}

 private:
  void Start() override { Read({}); }

  // Session guarantees are off because the client's token may be from before a restore. A multi-get
  // cannot return a value of the maximum size, so a single key is read with a get.
  void Read(std::chrono::milliseconds delay) {
    const WatchOptions& watch = followed_.watch;
    const ReadOptions options{.node = watch.node,
                              .request_id = watch.request_id,
                              .cancellation = watch.cancellation,
                              .session_guarantees = false};
    if (followed_.keys.size() == 1) {
      return SubmitStep(Delayed(Calls::MakeGet(followed_.keys.front(), options), delay),
                        &KeyFollower::OnKey);
    }
    SubmitStep(Delayed(Calls::MakeMultiGet(followed_.keys, options), delay), &KeyFollower::OnKeys);
  }

  void OnKey(Result<GetReply> got) {
    if (!got) return OnReadFailed(std::move(got.error()));
    items_.clear();
    if (got->found) items_.push_back({followed_.keys.front(), got->value, got->revision});
    OnRead(*got);
  }

  void OnKeys(Result<MultiGetReply> got) {
    if (!got) return OnReadFailed(std::move(got.error()));
    items_ = std::move(got->items);
    OnRead(*got);
  }

  void OnReadFailed(Error error) {
    if (IsStopRequest(error) || !followed_.on_error(error)) {
      return Complete(std::unexpected(std::move(error)));
    }
    ReportTrouble(std::string(ToString(error.code)) + ": no node can serve a strong read");
    const bool denied = error.code == ErrorCode::kDenied && IsPermanent(error);
    QUORATE_CLIENT_SITUATION("client-observer-rereads");
    Read(denied ? kPollTimeAfterDenial : followed_.poll_interval);
  }

  void OnRead(const ReadReply& reply) {
    position_ = reply.position();
    ReportTrouble("");
    if (!ReportItems()) return Complete(position_);
    AwaitChanges();
  }

  void AwaitChanges() {
    if (fallback_.polling()) return Read(followed_.poll_interval);
    followed_.watch.From(position_).Previous(false).AnswerAt(0);
    const Range range = RangeSpanning(followed_.keys.front(), followed_.keys.back());
    CallPtr next = Calls::MakeNextChanges(range, followed_.watch);
    next->watch().PreferReload();
    SubmitStep(std::move(next), &KeyFollower::OnPage);
  }

  void OnPage(Result<ChangePage> page) {
    if (!page) {
      if (IsStopRequest(page.error()) || page.error().password_rejected()) {
        return OnReadFailed(std::move(page.error()));
      }
      fallback_.OnWatchFailed(page.error());
      return Read({});
    }
    ReportTrouble(page->trouble);
    position_ = page->next;
    std::vector<KeyChange>& changes = page->changes;
    for (std::size_t i = 0; i < changes.size(); ++i) {
      if (i > 0 && changes[i].revision != changes[i - 1].revision && !ReportItems()) {
        return Complete(position_);
      }
      Apply(changes[i]);
    }
    if (!ReportItems()) return Complete(position_);
    AwaitChanges();
  }

  void Apply(const KeyChange& change) {
    if (std::ranges::find(followed_.keys, change.key) == followed_.keys.end()) return;
    std::erase_if(items_, [&](const Item& item) { return item.key == change.key; });
    if (!change.deleted) items_.push_back({change.key, change.value, change.revision});
  }

  // Returns false if the callback wants to stop.
  bool ReportItems() {
    bool more = true;
    RunCallback([&] { more = followed_.on_items(items_); });
    return more;
  }

  void ReportTrouble(const std::string& trouble) {
    if (trouble == trouble_) return;
    trouble_ = trouble;
    if (followed_.watch.on_trouble) RunCallback([&] { followed_.watch.on_trouble(trouble_); });
  }

  FollowedKeys followed_;
  WatchFallback fallback_;
  std::vector<Item> items_;
  Token position_;
  std::string trouble_;
};

}  // namespace

void WatchFallback::OnWatchFailed(const Error& error) {
  if (error.code == ErrorCode::kDenied) {
    poll_until_ = Clock::now() + kPollTimeAfterDenial;
  } else {
    poll_until_ = Clock::now() + kPollTimeAfterFailure;
  }
}

ComposedOperationPtr<Token> MakeKeyFollower(FollowedKeys followed) {
  return std::make_shared<KeyFollower>(std::move(followed));
}

}  // namespace quorate::internal
