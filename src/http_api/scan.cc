// Streams the pages of a range read, which are all read at one index.
#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/recipes/next_page.h"
#include "client/recipes/scan_progress.h"
#include "client/types/errors.h"
#include "src/http_api/admission.h"
#include "src/http_api/scan_lines.h"
#include "src/memory/acquire.h"

namespace quorate::http_api {
namespace {

// Each later page may wait this long for memory, or for the caller's deadline if that is longer.
constexpr std::chrono::milliseconds kMinPageWait{7'000};
// A cursor cannot read a page twice, so a later page reserves enough for the largest value.
constexpr std::size_t kLaterPageBytes = 1 << 20;
// Escapes can make the lines six times as large as their page. Without room for them, the scan
// keeps the page, and formats it again for each slice of this size.
constexpr std::size_t kSliceBytes = 256 << 10;
// A scan with at most this limit probably fits a page that this thread can read itself.
constexpr std::uint64_t kMaxShortScanKeys = 500;

Error ScanOverloaded(std::string detail) {
  return internal::MakeError(ErrorCode::kOverloaded, ErrorClass::kNotExecuted, std::move(detail));
}

ScanOptions ScanOptionsOf(const Exchange& exchange) {
  const Parameters& parameters = exchange.parameters;
  auto options = exchange.options<ScanOptions>();
  options.timeout = exchange.respond.request().timeout();  // for each later page
  options.level = parameters.level();
  options.count_only = parameters.count;
  options.keys_only = parameters.keys_only;
  options.descending = parameters.descending;
  options.separator = parameters.separator;
  options.prefix_bytes = parameters.prefix ? parameters.prefix->size() : 0;
  // One more key tells whether any follow.
  options.limit = parameters.limit + (parameters.limit > 0 && parameters.end_marker ? 1 : 0);
  constexpr std::uint64_t kMaxPageItems = 1'000'000;
  options.page_items = static_cast<std::uint32_t>(std::min(options.limit, kMaxPageItems));
  return options;
}

class Scan : public std::enable_shared_from_this<Scan> {
 public:
  explicit Scan(const Exchange& exchange)
      : respond_(exchange.respond),
        user_(exchange.user_client),
        reads_(*exchange.reads),
        loop_(exchange.user_client->loop()),
        scanners_(exchange.user_client->scanners),
        scanner_(scanners_->Acquire()),
        memory_(exchange.request.account),
        usage_(exchange.request.usage),
        lanes_(exchange.lanes),
        progress_(std::make_shared<internal::ScanProgress>(exchange.parameters.range(),
                                                           ScanOptionsOf(exchange))),
        lines_(exchange.parameters),
        page_bytes_(exchange.parameters.count ? 0 : kLaterPageBytes) {}
  Scan(Scan&&) = delete;
  ~Scan() {
    wait_.Cancel();
    ReleaseScanner();
  }

  void Start();

 private:
  using Clock = AdmittedRequest::Clock;

  void ReadHere(const gateway::LocalReads::Proof& confirmed);
  void ReadFirstPage();
  void OnFirstPage(Result<ScanPage> page);
  void AwaitPlace();
  void RepeatWithMemory(std::size_t bytes);
  void SendFirstPage();

  void OnChunkWanted(std::function<void(HttpChunk)> sink);
  void AwaitMemory();
  void ReadLaterPage();
  void OnLaterPage(Result<ScanPage> page);
  void SendLaterPage();
  void Fail(const Error& error) { std::exchange(sink_, nullptr)(lines_.Format(error)); }

  void InTurn(void (Scan::*format)());
  void AwaitReader();
  void ReleaseScanner();

  const Responder respond_;
  AdmittedRequest& request_ = respond_.request();
  const std::shared_ptr<gateway::UserClient> user_;
  gateway::LocalReads& reads_;
  boost::asio::io_context& loop_;
  const std::shared_ptr<gateway::ScannerPool> scanners_;
  std::shared_ptr<gateway::Scanner> scanner_;  // null after an eviction
  memory::Charge memory_;                      // of a later page
  memory::Ticket wait_;
  const std::shared_ptr<ConnectionUsage> usage_;
  const gateway::Lanes& lanes_;
  const std::shared_ptr<internal::ScanProgress> progress_;
  ScanLines lines_;
  const std::size_t page_bytes_;
  Cursor cursor_;
  ScanPage page_;                        // until all of its lines have been sent
  std::size_t sent_bytes_ = 0;           // of those lines
  std::function<void(HttpChunk)> sink_;  // set while the connection waits for a chunk
};

// The first page. Nothing has been sent yet, so the scan can still start again.

void Scan::Start() {
  const ScanOptions& scan = progress_->options();
  if (scan.limit == 0 || scan.limit > kMaxShortScanKeys || !scan.separator.empty()) {
    return ReadFirstPage();
  }
  if (!scan.level.strong()) return ReadHere(nullptr);
  const ReadOptions read{.level = scan.level,
                         .timeout = request_.TimeLeft(),
                         .node = scan.node,
                         .traceparent = scan.traceparent};
  reads_.Confirm(*user_, read, std::bind_front(&Scan::ReadHere, shared_from_this()));
}

void Scan::ReadHere(const gateway::LocalReads::Proof& confirmed) {
  auto page = reads_.TryScan(*user_, progress_->range(), progress_->options(), confirmed);
  page ? OnFirstPage(*std::move(page)) : ReadFirstPage();
}

void Scan::ReadFirstPage() {
  ScanOptions options = progress_->options();
  options.timeout = request_.TimeLeft();
  scanner_->client.AsyncScan(progress_->range(), options,
                             std::bind_front(&Scan::OnFirstPage, shared_from_this()));
}

void Scan::OnFirstPage(Result<ScanPage> page) {
  if (!page) return respond_(gateway::ErrorReply(page.error()));
  cursor_ = page->next;
  const std::uint64_t limit = progress_->options().limit;
  const bool continues = cursor_ && (limit == 0 || page->items.size() < limit);
  if (continues && !scanners_->AdmitLongScan(*scanner_)) return AwaitPlace();
  const std::size_t bytes = EstimateLines(*page);
  if (!request_.permit().TryReserve(bytes)) return RepeatWithMemory(bytes);
  page_ = *std::move(page);
  InTurn(&Scan::SendFirstPage);
}

void Scan::AwaitPlace() {
  ReleaseScanner();
  request_.permit().LeaveLane();
  request_.permit().reservation().Resize(0);
  scanners_->AwaitLongScan(
      request_.WaitDeadline(), [this, self = shared_from_this(),
                                began = Clock::now()](std::shared_ptr<gateway::Scanner> scanner) {
        request_.later_waits().queue += Clock::now() - began;
        if (request_.EndIfAbandoned()) return;
        scanner_ = std::move(scanner);
        if (scanner_ != nullptr) return ReadFirstPage();
        respond_(gateway::ErrorReply(
            ScanOverloaded("too many range reads are in progress on this node: retry "
                           "later, or use a longer deadline")));
      });
}

// A long scan keeps its place, or it could alternate between the two waits.
void Scan::RepeatWithMemory(std::size_t bytes) {
  if (!scanners_->HasAdmitted(*scanner_) || !scanner_->MayAbandonScan())
    return request_.RepeatRead(bytes);
  ++scanner_->abandoned_scans;
  cursor_ = {};
  request_.RepeatRead(bytes, std::bind_front(&Scan::ReadFirstPage, shared_from_this()));
}

void Scan::SendFirstPage() {
  ScanPage page = std::exchange(page_, {});
  ScanLines lines = lines_;
  HttpChunk chunk = lines.Format(page, page.count);
  if (!request_.TryReserve(chunk.bytes)) return RepeatWithMemory(chunk.bytes.size());
  progress_->Advance(page);
  lines_ = lines;
  HttpReply reply{.content_type = kNdjson, .body = std::move(chunk.bytes)};
  gateway::AddHeaders(reply, respond_.Certify(page));
  if (chunk.then == HttpChunk::Then::kMore) {
    reply.next_chunk = std::bind_front(&Scan::OnChunkWanted, shared_from_this());
    AwaitReader();
  }
  respond_(std::move(reply));
}

// The later pages.

void Scan::OnChunkWanted(std::function<void(HttpChunk)> sink) {
  sink_ = std::move(sink);
  if (scanner_ != nullptr) scanner_->evict = nullptr;
  if (sent_bytes_ > 0) return InTurn(&Scan::SendLaterPage);
  if (scanner_ == nullptr) {
    return Fail(ScanOverloaded(
        "the reply was read too slowly, while other range reads needed its place: retry"));
  }
  memory_.TryReserve(page_bytes_) ? ReadLaterPage() : AwaitMemory();
}

// Only the connection keeps the scan alive meanwhile, so closing it ends the wait.
void Scan::AwaitMemory() {
  const Clock::time_point began = Clock::now();
  wait_ = memory::Acquire(
      loop_, {memory_.account(), page_bytes_, began + std::max(request_.timeout(), kMinPageWait)},
      [this, began](std::optional<memory::Charge> charge) {
        const auto self = shared_from_this();
        request_.later_waits().memory += Clock::now() - began;
        if (!charge)
          return Fail(ScanOverloaded("the memory for clients is full (--memory): retry later"));
        memory_.Merge(*std::move(charge));
        ReadLaterPage();
      });
}

void Scan::ReadLaterPage() {
  internal::AsyncNextPage(scanner_->client, progress_,
                          std::bind_front(&Scan::OnLaterPage, shared_from_this()));
}

void Scan::OnLaterPage(Result<ScanPage> page) {
  if (!page) return Fail(page.error());
  cursor_ = page->next;
  page_ = *std::move(page);
  InTurn(&Scan::SendLaterPage);
}

void Scan::SendLaterPage() {
  ScanLines advanced = lines_;
  HttpChunk chunk = advanced.Format(page_, progress_->count());
  const std::size_t rest = chunk.bytes.size() - sent_bytes_;
  if (rest <= EstimateLines(page_) + kSliceBytes || memory_.TryReserve(rest)) {
    chunk.bytes.erase(0, std::exchange(sent_bytes_, 0));
    if (chunk.bytes.capacity() > memory_.bytes()) chunk.bytes.shrink_to_fit();
    chunk.reserved = memory_.Split(memory_.bytes());
    lines_ = advanced;
    page_ = {};
  } else {
    chunk = {chunk.bytes.substr(sent_bytes_, kSliceBytes)};
    sent_bytes_ += kSliceBytes;
    memory_.Resize(EstimateLines(page_));
  }
  if (chunk.then == HttpChunk::Then::kMore) AwaitReader();
  std::exchange(sink_, nullptr)(std::move(chunk));
}

// A large page waits for its turn to be formatted.
void Scan::InTurn(void (Scan::*format)()) {
  const std::size_t bytes = EstimateLines(page_);
  if (bytes <= gateway::kMaxSmallWeight) return std::invoke(format, *this);
  lanes_.Convert({memory_.account(), usage_}, bytes,
                 [self = shared_from_this(), format, began = Clock::now()] {
                   self->request_.later_waits().queue += Clock::now() - began;
                   std::invoke(format, *self);
                 });
}

void Scan::AwaitReader() {
  if (scanner_ == nullptr) return;
  usage_->read_at = Clock::now();
  scanner_->reader = usage_.get();
  scanner_->evict = [this] { ReleaseScanner(); };
}

void Scan::ReleaseScanner() {
  if (scanner_ != nullptr && std::exchange(cursor_, {})) ++scanner_->abandoned_scans;
  scanner_ = nullptr;
}

}  // namespace

void StreamRange(const Exchange& exchange) {
  std::make_shared<Scan>(exchange)->Start();
}

}  // namespace quorate::http_api
