#include "src/etcd_api/watch/other_members.h"

#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <set>
#include <utility>

namespace quorate::etcd_api::watch {
namespace {

// A member that has just fallen silent delays the cancellation of a watch by this much.
constexpr std::chrono::seconds kMaxInquiryTime{1};
// It is then left out for this long, or each of a client's watches would wait for it in turn. A
// frozen member still counts as connected.
constexpr std::chrono::seconds kSilentMemberPause{5};

class MemberInquiry : public std::enable_shared_from_this<MemberInquiry> {
 public:
  MemberInquiry(const Node& node, std::shared_ptr<gateway::UserClient> user,
                std::shared_ptr<SilentMembers> silent, QuietRange quiet, UnchangedCallback done)
      : node_(node),
        user_(std::move(user)),
        silent_(std::move(silent)),
        quiet_(std::move(quiet)),
        done_(std::move(done)),
        timer_(node.loop, kMaxInquiryTime) {}

  void Start() {
    timer_.async_wait(
        [self = shared_from_this()](const boost::system::error_code&) { self->OnTimeout(); });
    user_->client.AsyncListMembers(CallOptions().Node(node_.id).Cancellation(cancellation_),
                                   [self = shared_from_this()](const Result<MemberList>& list) {
                                     list ? self->OnMembers(*list) : self->Finish(0);
                                   });
  }

 private:
  void OnMembers(const MemberList& list) {
    for (const MemberInfo& member : list.members) {
      if (member.id != node_.id && member.connected && !IsSilent(member.id)) Ask(member.id);
    }
    if (awaited_.empty()) Finish(0);
  }

  bool IsSilent(std::uint64_t member) const {
    const auto found = silent_->find(member);
    return found != silent_->end() && Clock::now() < found->second;
  }

  void Ask(std::uint64_t member) {
    WatchOptions options;
    options.from = Token{.index = quiet_.after};
    options.node = member;
    options.cancellation = cancellation_;
    options.answer_at = quiet_.after + 1;
    options.offset = EntryOffset();  // limits the size of the page
    awaited_.insert(member);
    user_->client.AsyncNextChanges(
        quiet_.range, options, [self = shared_from_this(), member](const Result<ChangePage>& page) {
          self->OnPage(member, page);
        });
  }

  void OnPage(std::uint64_t member, const Result<ChangePage>& page) {
    if (!done_) return;
    awaited_.erase(member);
    silent_->erase(member);
    if (page) {
      const std::uint64_t unchanged =
          page->changes.empty() ? page->next.index : page->changes.front().revision - 1;
      if (unchanged > quiet_.after) Finish(unchanged);
    }
    if (awaited_.empty()) Finish(0);
  }

  void OnTimeout() {
    if (!done_) return;
    for (const std::uint64_t member : awaited_)
      (*silent_)[member] = Clock::now() + kSilentMemberPause;
    Finish(0);
  }

  void Finish(std::uint64_t unchanged_through) {
    const UnchangedCallback done = std::exchange(done_, nullptr);
    if (!done) return;
    timer_.cancel();
    cancellation_.Cancel();
    done(unchanged_through);
  }

  const Node& node_;
  const std::shared_ptr<gateway::UserClient> user_;
  const std::shared_ptr<SilentMembers> silent_;
  const QuietRange quiet_;
  UnchangedCallback done_;
  const Cancellation cancellation_ = Cancellation::Make();
  boost::asio::steady_timer timer_;
  std::set<std::uint64_t> awaited_;
};

}  // namespace

void AskOtherMembers(const Node& node, std::shared_ptr<gateway::UserClient> user,
                     std::shared_ptr<SilentMembers> silent, QuietRange quiet,
                     UnchangedCallback done) {
  std::make_shared<MemberInquiry>(node, std::move(user), std::move(silent), std::move(quiet),
                                  std::move(done))
      ->Start();
}

}  // namespace quorate::etcd_api::watch
