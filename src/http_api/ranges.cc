// Handlers for several keys. A read returns one line of JSON per key.
#include <algorithm>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/types/errors.h"
#include "src/format/arguments.h"
#include "src/format/line.h"
#include "src/format/scan_progress.h"
#include "src/http_api/exchange.h"

namespace quorate::http_api {
namespace {

constexpr const char* kNdjson = "application/x-ndjson";
// A scan polls for the memory for its next page, for 7 s at most.
constexpr std::chrono::milliseconds kScanMemoryPollInterval{100};
constexpr int kMaxScanMemoryPolls = 70;
constexpr const char* kNoScanMemory = "the memory for clients is full (--memory): retry later";

tl::unexpected<Error> ScanOverloaded(std::string detail) {
  return tl::make_unexpected(
      internal::MakeError(ErrorCode::kOverloaded, ErrorClass::kNotExecuted, std::move(detail)));
}

// The last line of a complete reply, if the caller asks for it. `next` is the first key that the
// limit excluded.
std::string EndMarker(std::uint64_t count, const std::optional<std::string>& next = {}) {
  Json json;
  json["end"] = true;
  json["count"] = count;
  json["more"] = next.has_value();
  if (next) AddBytes(json, "next", *next);
  return ToJsonLine(json);
}

std::size_t EstimateLines(const std::vector<Item>& items) {
  constexpr std::size_t kSyntaxBytes = 64;
  std::size_t bytes = 0;
  for (const Item& item : items) bytes += item.key.size() + item.value.size() + kSyntaxBytes;
  return bytes;
}

ScanOptions ScanOptionsOf(const Exchange& exchange) {
  const Parameters& parameters = exchange.parameters;
  auto options = exchange.options<ScanOptions>();
  options.level = parameters.level();
  options.count_only = parameters.count;
  options.keys_only = parameters.keys_only;
  // One more key tells whether any follow.
  options.limit = parameters.limit + (parameters.limit > 0 && parameters.end_marker ? 1 : 0);
  constexpr std::uint64_t kMaxPageItems = 1'000'000;
  options.page_items = static_cast<std::uint32_t>(std::min(options.limit, kMaxPageItems));
  return options;
}

// Streams the pages of a scan, which are all read at one index.
class Scan : public std::enable_shared_from_this<Scan> {
 public:
  explicit Scan(const Exchange& exchange)
      : scanners_(exchange.user_client->scanners),
        scanner_(scanners_->Acquire()),
        account_(exchange.request.account),
        usage_(exchange.request.usage),
        lanes_(exchange.lanes),
        memory_timer_(exchange.user_client->loop()),
        progress_(exchange.parameters.range(), ScanOptionsOf(exchange)),
        keys_only_(exchange.parameters.keys_only),
        count_only_(exchange.parameters.count),
        end_marker_(exchange.parameters.end_marker),
        limit_(exchange.parameters.limit) {}

  ~Scan() { ReleaseScanner(); }
  Scan(const Scan&) = delete;
  Scan& operator=(const Scan&) = delete;

  void Begin(Responder respond) {
    scanner_->client.AsyncScan(
        progress_.range(), progress_.options(),
        [self = shared_from_this(), respond = std::move(respond)](Result<ScanPage> page) {
          self->InTurn(std::move(page),
                       [self, respond](auto& first) { respond(self->First(first, respond)); });
        });
  }

 private:
  // A large page waits for its turn to be formatted.
  void InTurn(Result<ScanPage> page, std::function<void(Result<ScanPage>&)> format) {
    const std::size_t bytes = page ? EstimateLines(page->items) : 0;
    if (bytes <= kMaxSmallWeight) return format(page);
    memory::Charge charge(account_);
    if (!charge.TryResize(bytes)) {
      cursor_ = page->next;
      page = ScanOverloaded(kNoScanMemory);
      return format(page);
    }
    lanes_.Convert(
        {account_, usage_}, bytes,
        [page = std::move(page), format = std::move(format), charge = std::move(charge)]() mutable {
          charge.Resize(0);  // the connection charges the text
          format(page);
        });
  }

  void SendInTurn(Result<ScanPage> page, const std::function<void(HttpChunk)>& next) {
    InTurn(std::move(page),
           [self = shared_from_this(), next](auto& due) { next(self->Take(due)); });
  }

  HttpReply First(Result<ScanPage>& page, const Responder& respond) {
    if (!page) return ErrorReply(page.error());
    HttpChunk chunk = Take(page);
    if (chunk.then == HttpChunk::Then::kMore && !scanners_->AdmitLongScan(*scanner_)) {
      HttpReply reply = ErrorReply(
          429, "OVERLOADED", "too many range reads are in progress on this node: retry later");
      reply.headers.emplace_back("Retry-After", "1");
      return reply;
    }
    HttpReply reply{.content_type = kNdjson, .body = std::move(chunk.bytes)};
    AddHeaders(reply, respond.Certify(*page));
    if (chunk.then == HttpChunk::Then::kMore) {
      reply.next_chunk = [self = shared_from_this()](auto next) { self->Next(std::move(next)); };
    }
    return reply;
  }

  void ReleaseScanner() {
    if (scanner_ != nullptr && cursor_) ++scanner_->abandoned_scans;
    scanner_ = nullptr;
  }

  void Fail(const std::function<void(HttpChunk)>& next, Result<ScanPage> error) {
    next(Take(error));
  }

  void AwaitMemory(std::function<void(HttpChunk)> next) {
    if (++memory_polls_ > kMaxScanMemoryPolls) {
      return Fail(next, ScanOverloaded(kNoScanMemory));
    }
    memory_timer_.expires_after(kScanMemoryPollInterval);
    memory_timer_.async_wait([self = shared_from_this(), next = std::move(next)](
                                 const boost::system::error_code& /*error*/) { self->Next(next); });
  }

  void Next(std::function<void(HttpChunk)> next) {
    if (scanner_ == nullptr) {
      return Fail(next, ScanOverloaded("the reply was read too slowly, while other range reads "
                                       "needed its place: retry"));
    }
    if (!account_->HasRoom(2 * chunk_bytes_)) return AwaitMemory(std::move(next));  // pages double
    memory_polls_ = 0;
    scanner_->evict = nullptr;
    scanner_->client.AsyncScanNext(
        cursor_, progress_.options(),
        [self = shared_from_this(), next = std::move(next)](Result<ScanPage> page) {
          if (!page && self->progress_.Resume()) return self->Resume(next);
          self->SendInTurn(std::move(page), next);
        });
  }

  void Resume(std::function<void(HttpChunk)> next) {
    scanner_->client.AsyncScan(
        progress_.range(), progress_.options(),
        [self = shared_from_this(), next = std::move(next)](Result<ScanPage> page) {
          self->SendInTurn(std::move(page), next);
        });
  }

  // Some proxies present a broken connection as the end of the body. Each chunk but the last
  // therefore stops inside a line, so that a truncated body is not valid JSON.
  HttpChunk Take(Result<ScanPage>& page) {
    if (page) progress_.Advance(*page);
    HttpChunk chunk{std::exchange(held_back_, {})};
    chunk.then = AppendLines(page, chunk.bytes);
    if (chunk.then == HttpChunk::Then::kMore && chunk.bytes.ends_with(kLineEnd)) {
      chunk.bytes.resize(chunk.bytes.size() - kLineEnd.size());
      held_back_ = kLineEnd;
    }
    chunk_bytes_ = chunk.bytes.size();
    if (chunk.then == HttpChunk::Then::kMore) {
      scanner_->waits_since = Scanner::Clock::now();
      scanner_->evict = [this] { ReleaseScanner(); };
    }
    return chunk;
  }

  HttpChunk::Then AppendLines(const Result<ScanPage>& page, std::string& lines) {
    if (!page) {  // the status is already sent, so the last line reports the error
      Json json;
      json["error"] = ToJson(page.error());
      lines += ToJsonLine(json);
      return HttpChunk::Then::kAbort;
    }
    lines.reserve(EstimateLines(page->items));
    std::optional<std::string> next;
    for (const Item& item : page->items) {
      if (ReachedLimit()) {
        next = item.key;
        break;
      }
      JsonLine line(std::move(lines));
      AddScanItem(line, item, keys_only_);
      lines = std::move(line).Finish();
      ++seen_;
    }
    if (count_only_) seen_ = progress_.count();
    cursor_ = page->next;
    const bool satisfied = end_marker_ ? next.has_value() : ReachedLimit();
    if (cursor_ && !satisfied) return HttpChunk::Then::kMore;
    if (count_only_) lines += ToJsonLine({{"count", seen_}});
    if (end_marker_) lines += EndMarker(seen_, next);
    return HttpChunk::Then::kEnd;
  }

  bool ReachedLimit() const { return limit_ > 0 && seen_ == limit_; }

  static constexpr std::string_view kLineEnd = "}\n";

  const std::shared_ptr<ScannerPool> scanners_;
  std::shared_ptr<Scanner> scanner_;  // null after an eviction
  const std::shared_ptr<memory::Account> account_;
  const std::shared_ptr<ConnectionUsage> usage_;
  const Lanes& lanes_;
  boost::asio::steady_timer memory_timer_;
  int memory_polls_ = 0;
  std::size_t chunk_bytes_ = 0;  // of the last page
  ScanProgress progress_;
  const bool keys_only_;
  const bool count_only_;
  const bool end_marker_;
  const std::uint64_t limit_;  // 0 means no limit
  std::uint64_t seen_ = 0;     // keys so far
  Cursor cursor_;
  std::string held_back_;  // the end of the previous chunk's last line
};

void GetListedKeys(const Exchange& exchange) {
  const Parameters& parameters = exchange.parameters;
  const auto done = [respond = exchange.respond, keys = parameters.keys,
                     end_marker = parameters.end_marker](const Result<MultiGetReply>& got) {
    if (!got) return respond(ErrorReply(got.error()));
    HttpReply reply{.content_type = kNdjson};
    for (const Json& item : ItemsToJson(keys, got->items)) reply.body += ToJsonLine(item);
    if (end_marker) reply.body += EndMarker(keys.size());
    AddHeaders(reply, respond.Certify(*got));
    respond(std::move(reply));
  };
  exchange.client().AsyncMultiGet(parameters.keys, exchange.read_options(), done);
}

}  // namespace

void GetKeys(const Exchange& exchange) {
  const Parameters& parameters = exchange.parameters;
  const bool is_range = parameters.prefix || parameters.from || parameters.to ||
                        parameters.limit > 0 || parameters.count || parameters.keys_only;
  if (!parameters.keys.empty() && is_range) {
    return exchange.respond(
        ErrorReply(400, "INVALID", "key cannot be combined with prefix, from or to"));
  }
  if (parameters.count && parameters.limit > 0) {
    return exchange.respond(ErrorReply(400, "INVALID", "count cannot be combined with limit"));
  }
  if (!parameters.keys.empty()) return GetListedKeys(exchange);
  if (!exchange.parameters.sla.empty()) {
    return exchange.respond(
        ErrorReply(400, "INVALID", "sla applies only to named keys, not to a range"));
  }
  std::make_shared<Scan>(exchange)->Begin(exchange.respond);
}

void DeleteKeys(const Exchange& exchange) {
  const Range range = exchange.parameters.range();
  if (range.last.empty() && !exchange.parameters.yes) {
    return exchange.respond(ErrorReply(
        400, "INVALID", std::string(kUnboundedDelete) + "add the yes parameter to confirm"));
  }
  exchange.client().AsyncDeleteAll(
      range, exchange.write_options(),
      [respond = exchange.respond](const Result<DeleteRangeReply>& done) {
        if (!done) return respond(ErrorReply(done.error()));
        Json json;
        json["deleted"] = done->deleted;
        AddWriteReply(json, done->write);
        HttpReply reply = JsonReply(json);
        AddHeaders(reply, done->write);
        respond(std::move(reply));
      });
}

}  // namespace quorate::http_api
