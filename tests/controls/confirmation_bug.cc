// The injected bug "joined-confirmation". A strong get of the HTTP or etcd port joins a
// confirmation that began before it, and may thus miss a write that was acknowledged in between.
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "src/gateway/clients/user_client.h"
#include "src/gateway/reads/local_reads.h"
#include "tests/controls/linked_bugs.h"

namespace quorate::gateway {
namespace {

bool joins_confirmations = false;

void JoinOrConfirm(LocalReads& reads, UserClient& user, const ReadOptions& options,
                   ReadConfirmer::Done done) {
  thread_local std::map<const LocalReads*, std::vector<ReadConfirmer::Done>> in_flight;
  std::vector<ReadConfirmer::Done>& waiting = in_flight[&reads];
  waiting.push_back(std::move(done));
  if (waiting.size() > 1) return;
  reads.Confirm(user, options, [&waiting](const LocalReads::Proof& proof) {
    for (const ReadConfirmer::Done& next : std::exchange(waiting, {})) next(proof);
  });
}

}  // namespace

void InjectJoinedConfirmation() {
  joins_confirmations = true;
}

// The linker's option --wrap defines these symbols. The first parameter is `this`.
void RealPortGet(LocalReads* reads, UserClient& user, Client& client, std::string_view key,
                 const ReadOptions& options,
                 LocalReads::Done<GetReply> done) asm("__real_" QUORATE_PORT_GET);
void WrappedPortGet(LocalReads* reads, UserClient& user, Client& client, std::string_view key,
                    const ReadOptions& options,
                    LocalReads::Done<GetReply> done) asm("__wrap_" QUORATE_PORT_GET);

void WrappedPortGet(LocalReads* reads, UserClient& user, Client& client, std::string_view key,
                    const ReadOptions& options, LocalReads::Done<GetReply> done) {
  if (!joins_confirmations || !options.level.strong()) {
    return RealPortGet(reads, user, client, key, options, std::move(done));
  }
  JoinOrConfirm(*reads, user, options,
                [reads, caller = user.shared_from_this(), &client, copy = std::string(key), options,
                 done = std::move(done)](const LocalReads::Proof& proof) {
                  std::optional<GetReply> reply =
                      proof ? reads->TryGet(*caller, copy, options, proof) : std::nullopt;
                  if (reply) return done(*std::move(reply));
                  RealPortGet(reads, *caller, client, copy, options, done);
                });
}

}  // namespace quorate::gateway
