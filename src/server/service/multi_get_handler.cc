#include "src/server/service/multi_get_handler.h"

#include <algorithm>
#include <format>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/proto/freshness.h"
#include "client/proto/limits.h"
#include "src/server/protocol/command_validation.h"
#include "src/server/protocol/errors.h"
#include "src/server/protocol/part_limits.h"
#include "src/server/protocol/scan_page_writer.h"
#include "src/server/reads/read_executor.h"
#include "src/server/reads/record_lookup.h"
#include "src/server/rpc/request_tracker.h"
#include "src/server/rpc/responder.h"
#include "storage/state/access/access_control.h"
#include "storage/state/env/overlapped_reads.h"
#include "storage/state/global/written_keys.h"
#include "storage/state/state_machine.h"

namespace quorate::server {
namespace {

// Up to this many keys are looked up on the event loop, if they are in memory.
constexpr int kMaxKeysOnLoop = 32;
// Any value can be read, so a reply may exceed wire::kMaxMultiGetBytes if it has no more than this
// besides its largest value.
constexpr std::size_t kBytesBesidesLargestValue = 256 << 10;
constexpr std::size_t kMaxMultiGetReplyBytes =
    wire::kMaxStoredValueBytes + kBytesBesidesLargestValue;
static_assert(kMaxMultiGetReplyBytes + wire::kMaxMultiGetKeys * ScanPageWriter::kItemOverhead +
                  wire::kMaxHeaderBytes <=
              wire::kMaxClientFrameBytes);

wire::Error TooManyBytes(std::size_t bytes) {
  return MakeError(wire::TOO_LARGE,
                   std::format("the keys and values total at least {} bytes, and the limit for one "
                               "multi-get is {}. Request fewer keys at once",
                               bytes, wire::kMaxMultiGetBytes),
                   OverLimit{bytes, wire::kMaxMultiGetBytes});
}

wire::Error TooManyKeys(std::size_t count) {
  return MakeError(
      wire::TOO_LARGE,
      std::format("the multi-get has {} keys, but the limit is {}", count, wire::kMaxMultiGetKeys),
      OverLimit{count, wire::kMaxMultiGetKeys});
}

Validation<wire::Error> ValidateMultiGet(const wire::MultiGetRequest& multi_get) {
  const auto count = static_cast<std::size_t>(multi_get.keys_size());
  if (count == 0) {
    return std::unexpected(MakeError(wire::INVALID, "a multi-get requires at least one key"));
  }
  if (count > wire::kMaxMultiGetKeys) return std::unexpected(TooManyKeys(count));
  std::size_t bytes = 0;
  for (const std::string& key : multi_get.keys()) {
    if (auto valid = ValidateKey(key); !valid) return valid;
    bytes += key.size();
  }
  if (bytes > wire::kMaxMultiGetBytes) return std::unexpected(TooManyBytes(bytes));
  return {};
}

class KeysLookup final : public RecordLookup {
 public:
  KeysLookup(std::shared_ptr<const wire::MultiGetRequest> multi_get, raft::Index as_of)
      : RecordLookup(as_of), multi_get_(std::move(multi_get)) {}

  bool IsAllowed(const storage::AccessPolicy& access, const std::string& user) const override {
    return std::all_of(multi_get_->keys().begin(), multi_get_->keys().end(),
                       [&](const std::string& key) {
                         return access.Allows(user, storage::Permission::kRead, key);
                       });
  }
  storage::Spans Spans() const override {
    storage::Spans spans;
    for (const std::string& key : multi_get_->keys()) spans.push_back(storage::SpanOfKey(key));
    return spans;
  }
  std::size_t DiskCost() const override {
    return static_cast<std::size_t>(multi_get_->keys_size());
  }
  // Reads the keys one by one. They form the state at one index if nothing was applied in between.
  bool ReadMemory(const storage::StateMachine& state) override {
    if (multi_get_->keys_size() > kMaxKeysOnLoop) return false;
    Clear();
    std::optional<storage::Record> record;
    for (const std::string& key : multi_get_->keys()) {
      const raft::Position previous = at;
      const bool found =
          ReadWithoutView(state, key, storage::StateMachine::Cost::kMemoryOnly, record);
      if (!found || (!reads_past() && &key != &multi_get_->keys(0) && at != previous)) {
        DropResult();  // or it would wait for the disk with the request
        return failed();
      }
      if (!Add(key, record)) break;
    }
    return true;
  }

  void ReadDisk(const std::shared_ptr<const storage::StateMachine>& state) override {
    Clear();
    if (!OpenView(state)) return;
    std::optional<storage::Record> record;
    storage::ReadWindow window;
    const auto& keys = multi_get_->keys();
    for (auto key = keys.begin(); key != keys.end(); ++key) {
      const auto look_ahead = [&](std::size_t count) {
        count = std::min(count, static_cast<std::size_t>(keys.end() - key));
        storage::OverlapReads(count, [&](std::size_t ahead) {
          return TouchInView(key[static_cast<std::ptrdiff_t>(ahead)]);
        });
        return count;
      };
      const bool read = window.Read(look_ahead, [&] { return ReadFromView(*key, record); });
      if (!read || !Add(*key, record)) return;
    }
  }
  std::size_t ResultBytes() const override {
    return bytes_ + static_cast<std::size_t>(page_.items_size()) * kMessageBytesPerRecord;
  }
  void DropResult() override { wire::ScanPage().Swap(&page_); }

  void Reply(const Request& request, const Read& read, ReadExecutor& reads) override {
    if (RejectIfUnavailable(request, reads)) return;
    if (bytes_ > std::max(wire::kMaxMultiGetBytes, largest_value_ + kBytesBesidesLargestValue)) {
      return reads.responder().Reject(request, TooManyBytes(bytes_));
    }
    for (wire::ScanPage::Item& item : *page_.mutable_items()) {
      if (item.deadline_us() != 0) item.set_ttl_us(reads.RemainingTtl(item.deadline_us()));
    }
    wire::ReplyHeader& header = reads.NewCertifiedHeader(request, read, *this);
    header.set_found(page_.items_size() > 0);
    reads.responder().Send(request, header, page_);
  }

 private:
  void Clear() {
    page_.Clear();
    bytes_ = 0;
    largest_value_ = 0;
  }

  // Returns false once the reply is certain to be too large.
  bool Add(const std::string& key, std::optional<storage::Record>& record) {
    bytes_ += key.size();
    if (!record) return true;
    bytes_ += record->value.size();
    largest_value_ = std::max(largest_value_, record->value.size());
    wire::ScanPage::Item& item = *page_.add_items();
    item.set_key(key);
    item.set_mod_index(record->mod_index);
    item.set_deadline_us(record->deadline_us);
    item.set_attached(record->owner != 0);
    item.set_create_index(record->create_index);
    item.set_version(record->version);
    item.set_lease(record->lease);
    item.set_value(std::move(record->value));
    page_.set_count(page_.count() + 1);
    return bytes_ <= kMaxMultiGetReplyBytes;
  }

  std::shared_ptr<const wire::MultiGetRequest> multi_get_;
  wire::ScanPage page_;
  std::size_t bytes_ = 0;  // of keys and values
  std::size_t largest_value_ = 0;
};

}  // namespace

void MultiGetHandler::Handle(const wire::Frame& frame, Request request) {
  const std::size_t count = CountHeaderItems(frame.header, wire::MultiGetRequest::kKeysFieldNumber,
                                             wire::kMaxMultiGetKeys);
  if (count > wire::kMaxMultiGetKeys) return deps_.responder.Reject(request, TooManyKeys(count));
  auto multi_get = std::make_shared<wire::MultiGetRequest>();
  if (!ParseHeader(request, frame, *multi_get)) return;
  if (multi_get->keys_size() > 0) request.key = KeyPrefix(multi_get->keys(0));
  if (auto valid = ValidateMultiGet(*multi_get); !valid) {
    return deps_.responder.Reject(request, std::move(valid.error()));
  }
  ReadNeed need;
  if (!deps_.reads.Parse(request, wire::FreshnessOf(*multi_get), need) ||
      !deps_.requests.Admit(request, multi_get->header())) {
    return;
  }
  deps_.reads.Start(std::move(request), need, KeysLookup(std::move(multi_get), need.as_of()));
}

}  // namespace quorate::server
