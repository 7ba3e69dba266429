#include "src/gateway/reads/local_reads.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "client/types/level.h"
#include "src/gateway/clients/user_client.h"

namespace quorate::gateway {
namespace {

using std::chrono::milliseconds;

// Checking an identity may list all users, so frequent changes of them must not cause one each.
constexpr std::chrono::seconds kIdentityCheckInterval{1};

// The client library implements these options, or the node's event loop does.
template <typename AnyOptions>
bool NeedsLibrary(const AnyOptions& options) {
  if constexpr (requires { options.sla; }) {
    if (!options.sla.empty() || options.explain) return true;
  }
  return options.level.local || options.timeout.count() < 0 ||
         internal::Wrong(options.level).has_value();
}

ReadOptions AfterWaiting(ReadOptions options, ReadConfirmer::Clock::time_point began) {
  const auto waited = std::chrono::floor<milliseconds>(ReadConfirmer::Clock::now() - began);
  if (options.timeout.count() > 0)
    options.timeout = std::max(options.timeout - waited, milliseconds(1));
  return options;
}

}  // namespace

LocalReads::LocalReads(NodeReaders* readers, const std::shared_ptr<ReadConfirmer>& confirmer)
    : reader_(readers != nullptr ? readers->NewReader() : nullptr),
      confirmer_(std::make_shared<PromptConfirmer>(
          confirmer->loop(), std::bind_front(&ReadConfirmer::Confirm, confirmer))) {}

// Every client may ask who it is, and the node checks its credentials for that. The answer counts
// only if the users and roles have not changed since before the question.
void LocalReads::RenewIdentity(UserClient& user) {
  const Clock::time_point now = Clock::now();
  KnownIdentity& identity = user.identity;
  if (reader_ == nullptr || user.is_temporary() || now < identity.next_check) return;
  const std::optional<NodeReader::Access> current = reader_->CurrentAccess();
  if (!current || (identity.verified && identity.verified->access_revision == current->revision)) {
    return;
  }
  identity = {.verified = std::nullopt, .next_check = now + kIdentityCheckInterval};
  user.client.AsyncReadAccess(
      CallOptions().Node(current->node),
      [weak = user.weak_from_this(), revision = current->revision](const Result<Access>& access) {
        const auto asked = weak.lock();
        if (asked == nullptr || !access || access->index != revision) return;
        asked->identity.verified = ReadIdentity{access->asked_by, asked->label(), revision};
      });
}

template <typename AnyOptions, typename Read>
auto LocalReads::Try(UserClient& user, const AnyOptions& options, const Proof& confirmed,
                     const Read& read) {
  const std::optional<ReadIdentity>& identity = user.identity.verified;
  auto reply = identity && !NeedsLibrary(options)
                   ? read(ReadContext{*identity, internal::KindOf(options.level), confirmed.get()})
                   : std::nullopt;
  if (!reply) RenewIdentity(user);
  return reply;
}

std::optional<GetReply> LocalReads::TryGet(UserClient& user, std::string_view key,
                                           const ReadOptions& options, const Proof& confirmed) {
  return Try(user, options, confirmed,
             [&](const ReadContext& context) { return reader_->Get(context, key, options); });
}

std::optional<ScanPage> LocalReads::TryScan(UserClient& user, const Range& range,
                                            const ScanOptions& options, const Proof& confirmed) {
  return Try(user, options, confirmed,
             [&](const ReadContext& context) { return reader_->Scan(context, range, options); });
}

std::optional<HistoryPage> LocalReads::TryReadHistory(UserClient& user, const ReadOptions& options,
                                                      const Proof& confirmed) {
  return Try(user, options, confirmed,
             [&](const ReadContext& context) { return reader_->ReadHistory(context, options); });
}

void LocalReads::Confirm(UserClient& user, const ReadOptions& options, ReadConfirmer::Done done) {
  const std::optional<ReadIdentity>& identity = user.identity.verified;
  if (!identity || NeedsLibrary(options) || !reader_->MayConfirm(*identity, options)) {
    RenewIdentity(user);
    return done(nullptr);
  }
  using enum PromptConfirmer::Target;
  const milliseconds timeout = options.timeout.count() != 0 ? options.timeout : Options().timeout;
  confirmer_->Confirm(options.node == 0 ? kAnyNode : kThisNode, Clock::now() + timeout,
                      std::move(done));
}

// A confirmed read that this thread cannot serve needs no second confirmation.
template <typename Reply, typename ReadHere, typename AskLibrary>
void LocalReads::ConfirmAndRead(UserClient& user, const ReadOptions& options, ReadHere read_here,
                                AskLibrary ask_library, Done<Reply> done) {
  Confirm(user, options,
          [keep = user.shared_from_this(), options = options, began = Clock::now(),
           read_here = std::move(read_here), ask_library = std::move(ask_library),
           done = std::move(done)](const Proof& proof) mutable {
            std::optional<Reply> reply = proof ? read_here(options, proof) : std::nullopt;
            if (reply) return done(*std::move(reply));
            ReadOptions rest = AfterWaiting(std::move(options), began);
            if (proof == nullptr || rest.level.token) return ask_library(rest, std::move(done));
            rest.level = AtLeast(proof->position());
            ask_library(rest, [proof, next = std::move(done)](Result<Reply> result) {
              if (result) static_cast<ReadReply&>(*result) = Certify(*proof, *result);
              next(std::move(result));
            });
          });
}

void LocalReads::AsyncGet(UserClient& user, Client& client, std::string_view key,
                          const ReadOptions& options, Done<GetReply> done) {
  if (!options.level.strong()) {
    std::optional<GetReply> reply = TryGet(user, key, options);
    return reply ? done(*std::move(reply)) : client.AsyncGet(key, options, std::move(done));
  }
  const auto copy = std::make_shared<const std::string>(key);
  ConfirmAndRead<GetReply>(
      user, options,
      [this, &user, copy](const ReadOptions& asked, const Proof& proof) {
        return TryGet(user, *copy, asked, proof);
      },
      [&client, copy](const ReadOptions& rest, Done<GetReply> next) {
        client.AsyncGet(*copy, rest, std::move(next));
      },
      std::move(done));
}

void LocalReads::AsyncReadHistory(UserClient& user, Client& client, const ReadOptions& options,
                                  Done<HistoryPage> done) {
  if (!options.level.strong()) {
    std::optional<HistoryPage> page = TryReadHistory(user, options);
    return page ? done(*std::move(page)) : client.AsyncReadHistory(options, std::move(done));
  }
  ConfirmAndRead<HistoryPage>(
      user, options, std::bind_front(&LocalReads::TryReadHistory, this, std::ref(user)),
      [&client](const ReadOptions& rest, Done<HistoryPage> next) {
        client.AsyncReadHistory(rest, std::move(next));
      },
      std::move(done));
}

}  // namespace quorate::gateway
