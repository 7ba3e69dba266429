#include "src/server/service/salvage_handler.h"

#include <charconv>
#include <format>
#include <limits>
#include <memory>
#include <utility>

#include "client/proto/limits.h"
#include "src/format/base64.h"
#include "src/node/replica.h"
#include "src/server/protocol/errors.h"
#include "src/server/protocol/scan_page_writer.h"
#include "src/server/reads/read_executor.h"
#include "src/server/rpc/responder.h"
#include "src/server/util/clock.h"
#include "storage/state/access/access_control.h"
#include "storage/state/db/salvage/salvage.h"

namespace quorate::server {
namespace {

constexpr std::string_view kSalvageDocument = "salvage/";
// Two bounds in base64, with the text around them.
constexpr std::size_t kMaxEncodedRangeBytes = 3 * wire::kMaxKeyBytes;
static_assert(wire::kMaxStoredValueBytes + wire::kMaxHeaderBytes +
                  (storage::SalvagedPage::kMaxLostRanges + 2) * kMaxEncodedRangeBytes <=
              wire::kMaxClientFrameBytes);
// Between two pages, the view is kept as a cursor of the connection, and expires like one. No scan
// gets this ID.
constexpr std::uint64_t kSalvageCursor = std::numeric_limits<std::uint64_t>::max();

// The result keeps the state machine alive, so that its files stay if it is replaced.
std::shared_ptr<storage::StateView> OpenOwningView(
    const std::shared_ptr<const storage::StateMachine>& state) {
  struct Owner {
    std::shared_ptr<const storage::StateMachine> state;
    std::unique_ptr<storage::StateView> view;
  };
  const auto owner = std::make_shared<Owner>(Owner{state, state->View()});
  return {owner, owner->view.get()};
}

class SalvageLookup final : public Lookup {
 public:
  // Without a `view`, it reads the current state.
  SalvageLookup(SalvageQuery query, std::shared_ptr<storage::StateView> view)
      : query_(std::move(query)), view_(std::move(view)) {}

  bool IsAllowed(const storage::AccessPolicy& access, const std::string& user) const override {
    return access.IsAdmin(user);
  }
  // As for a scan's page of this size.
  std::size_t DiskCost() const override { return storage::SalvagedPage::kMaxKeys / 8; }
  bool ReadMemory(const storage::StateMachine& /*state*/) override { return false; }

  void ReadDisk(const std::shared_ptr<const storage::StateMachine>& state) override {
    if (view_ == nullptr) view_ = OpenOwningView(state);
    at = view_->at();
    status = ReadPage();
  }
  std::size_t ResultBytes() const override {
    return page_.bytes + page_.items.size() * kMessageBytesPerRecord +
           page_.lost.size() * kMaxEncodedRangeBytes;
  }
  void DropResult() override { page_ = {}; }

  void Reply(const Request& request, const Read& /*read*/, ReadExecutor& reads) override {
    KeepView(*request.client);
    ScanPageWriter items;
    for (const auto& [key, record] : page_.items) items.Add(key, record, record.value);
    const auto ttl = [&](std::uint64_t deadline_us) { return reads.RemainingTtl(deadline_us); };
    std::string document = FormatHeading() + '\n';
    document += std::move(items).Finish(page_.items.size(), /*cursor=*/0, ttl).view();
    reads.responder().Send(request, reads.responder().NewHeader(), document);
  }

 private:
  storage::Status ReadPage() {
    if (query_.index != 0 && query_.index != at.index) {
      return storage::Fail(storage::ErrorCode::kExpired,
                           "this node no longer has the state of the earlier pages. Start again");
    }
    auto page = storage::SalvagePage(*view_, query_.first, query_.last);
    if (!page) return storage::Forward(page);
    page_ = *std::move(page);
    work.Read(page_.items.size(), page_.bytes);
    return {};
  }

  void KeepView(Client& client) const {
    client.cursors.erase(kSalvageCursor);
    if (!page_.next) return;
    Cursor& cursor = client.cursors[kSalvageCursor];
    cursor.view = view_;
    cursor.last_used = BootTime();
  }

  // Base64 needs no escaping.
  std::string FormatHeading() const {
    std::string lost;
    for (const KeySet::Span& span : page_.lost) {
      lost +=
          std::format(R"({}{{"first_base64":"{}","last_base64":"{}"}})", lost.empty() ? "" : ",",
                      EncodeBase64(span.first), EncodeBase64(span.last));
    }
    const std::string next = page_.next
                                 ? std::format("{}{}:{}:{}", kSalvageDocument, at.index,
                                               EncodeBase64(*page_.next), EncodeBase64(query_.last))
                                 : "";
    return std::format(R"({{"index":{},"lost":[{}],"next":"{}"}})", at.index, lost, next);
  }

  SalvageQuery query_;
  std::shared_ptr<storage::StateView> view_;
  storage::SalvagedPage page_;
};

}  // namespace

std::optional<SalvageQuery> ParseSalvageQuery(std::string_view name) {
  if (!name.starts_with(kSalvageDocument) || name.size() > kMaxEncodedRangeBytes) {
    return std::nullopt;
  }
  name.remove_prefix(kSalvageDocument.size());
  const std::size_t left = name.find(':');
  const std::size_t right = name.rfind(':');
  if (left == right) return std::nullopt;
  raft::Index index = 0;
  const auto [end, error] = std::from_chars(name.data(), name.data() + left, index);
  std::optional<std::string> first = DecodeBase64(name.substr(left + 1, right - left - 1));
  std::optional<std::string> last = DecodeBase64(name.substr(right + 1));
  if (error != std::errc() || end != name.data() + left || !first || !last) return std::nullopt;
  return SalvageQuery{index, *std::move(first), *std::move(last)};
}

void SalvageHandler::Handle(SalvageQuery query, Request request) {
  if (deps_.replica.core().state_lost()) {
    wire::Error error = MakeError(wire::NOT_CAUGHT_UP,
                                  "this node has no database, so it has no keys to export. Run "
                                  "`quorate doctor`");
    BlameCorruption(error);
    return deps_.reads.responder().Reject(request, std::move(error));
  }
  const auto kept = request.client->cursors.find(kSalvageCursor);
  const bool continues = query.index != 0 && kept != request.client->cursors.end();
  SalvageLookup lookup(std::move(query), continues ? kept->second.view : nullptr);
  deps_.reads.Start(std::move(request), {.on_unmet = OnUnmet::kServeAnyway}, std::move(lookup));
}

}  // namespace quorate::server
