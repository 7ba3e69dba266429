#include "src/server/service/session_handler.h"

#include <memory>
#include <utility>
#include <vector>

#include "src/node/replica.h"
#include "src/server/auth/authorizer.h"
#include "src/server/protocol/errors.h"
#include "src/server/reads/read_executor.h"
#include "src/server/rpc/responder.h"
#include "src/server/util/clock.h"
#include "src/server/util/try_report.h"

namespace quorate::server {
namespace {

class SessionLookup final : public Lookup {
 public:
  SessionLookup(const SessionHandler::Deps& deps, SessionQuery query)
      : deps_(deps), query_(std::move(query)) {}

  bool IsAllowed(const storage::AccessPolicy& access, const std::string& user) const override {
    return access.IsAdmin(user) ||
           (query_.by_key() &&
            access.Allows(user, storage::Permission::kRead, query_.first, query_.last));
  }
  std::size_t DiskCost() const override { return 128; }
  bool ReadMemory(const storage::StateMachine& /*state*/) override { return false; }

  void ReadDisk(const std::shared_ptr<const storage::StateMachine>& state) override {
    read_ = TryReport([&] { ReadPage(*state); });
  }
  std::size_t ResultBytes() const override {
    std::size_t bytes = page_.rows.size() * kMessageBytesPerRecord;
    for (const SessionPage::Row& row : page_.rows) {
      for (const SessionPage::Key& key : row.keys) {
        bytes += sizeof(key) + key.name.size() + key.value.size();
      }
    }
    return bytes;
  }
  void DropResult() override { page_ = {}; }

  void Reply(const Request& request, const Read& /*read*/, ReadExecutor& reads) override {
    const auto access = deps_.authorizer.AccessFor(*request.client);
    const std::string& user = request.client->user;
    const bool sees_all = access == nullptr || access->IsAdmin(user);
    const raft::Time now = BootTime();
    const auto facts_of =
        [&](const SessionPage::Row& row) -> std::optional<SessionDirectory::Facts> {
      if (!sees_all && row.user != user) return std::nullopt;
      return deps_.directory.Find(row.id, deps_.replica.core().term(), now);
    };
    std::string document;
    const auto format = [&] { document = FormatSessionDocument(query_, page_, facts_of); };
    if (const auto built = read_ ? TryReport(format) : read_; !built) {
      return reads.responder().Reject(request, MakeError(wire::INTERNAL, built.error()));
    }
    reads.responder().Send(request, reads.responder().NewHeader(), document);
  }

 private:
  void ReadPage(const storage::StateMachine& state) {
    const std::unique_ptr<storage::StateView> view = state.View();
    at = view->at();
    auto page = query_.by_key() ? ReadKeyOwners(*view, query_.first, query_.last, work)
                                : ReadSessions(*view, state.SessionIds(query_.first_id), work);
    if (page) {
      page_ = *std::move(page);
      work.lookups += page_.rows.size();
    } else {
      status = storage::Forward(page);
    }
  }

  const SessionHandler::Deps deps_;
  SessionQuery query_;
  SessionPage page_;
  Validation<> read_;
};

}  // namespace

void SessionHandler::Handle(SessionQuery query, Request request) {
  deps_.reads.Start(std::move(request), {.max_age = raft::Duration(0)},
                    SessionLookup(deps_, std::move(query)));
}

void SessionHandler::Sweep() {
  const storage::StateMachine& state = deps_.replica.state();
  const raft::Index applied = state.applied().index;
  const std::vector<std::uint64_t> ids = state.SessionIds(0);
  const raft::Time now = BootTime();
  std::optional<SessionDirectory::Progress> progress;
  if (const auto age = deps_.replica.reads().AgeAt(applied, now)) {
    progress = SessionDirectory::Progress{.index = applied, .at = now - *age};
  }
  deps_.directory.Sweep(ids, progress, now);
}

}  // namespace quorate::server
