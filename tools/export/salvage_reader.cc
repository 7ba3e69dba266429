#include "tools/export/salvage_reader.h"

#include <algorithm>
#include <chrono>
#include <tuple>
#include <utility>

#include "client/net/page_codec.h"
#include "client/operations/make_call.h"
#include "client/types/errors.h"
#include "src/format/base64.h"
#include "tools/common/nodes.h"
#include "tools/common/output.h"

namespace quorate::tools {
namespace {

// Long enough for an election. Without a quorum, the export starts after this time.
constexpr std::chrono::milliseconds kMaxConfirmationWait{3'000};

// The leader wins a tie, because a corrupt node hands over to an intact one.
std::tuple<bool, std::uint64_t, bool> RankAsSource(const NodeReport& report) {
  if (!report.status) return {};
  return {true, report.status->applied, report.status->leader == report.id};
}

// A bound that ends with a zero byte is the successor of a key.
std::string DescribeLostRange(const Range& range) {
  if (range.last == range.first + '\0') return "the key " + Escape(range.first) + " is unreadable";
  const auto bound = [](std::string_view key, const char* at_key, const char* at_successor) {
    return key.ends_with('\0') ? at_successor + Escape(key.substr(0, key.size() - 1))
                               : at_key + Escape(key);
  };
  return "keys " + bound(range.first, "from ", "after ") +
         bound(range.last, " and before ", " through ") + " are damaged and may be missing";
}

}  // namespace

SalvageReader::SalvageReader(const Settings& settings, Range range)
    : settings_(settings),
      range_(std::move(range)),
      client_(settings.bulk_client()),
      next_("salvage/0:" + EncodeBase64(range_.first) + ":" + EncodeBase64(range_.last)) {}

Result<void> SalvageReader::ChooseNode() {
  const std::vector<NodeReport> reports = AskBootstrapped(client_, settings_);
  const auto source = settings_.node != 0
                          ? std::ranges::find(reports, settings_.node, &NodeReport::id)
                          : std::ranges::max_element(reports, {}, RankAsSource);
  if (source == reports.end()) {
    return std::unexpected(internal::MakeError(
        ErrorCode::kUnknownNode, ErrorClass::kFinal,
        "no reachable node knows the address of node " + std::to_string(settings_.node)));
  }
  if (!source->status) return std::unexpected(source->status.error());
  node_ = source->id;
  address_ = source->address;
  for (const NodeReport& report : reports) {
    if (report.status) last_index_ = std::max(last_index_, report.status->last_index);
  }
  // After a strong read, the node has every committed entry. This one visits no key.
  const auto timeout = std::min(settings_.deadline(), kMaxConfirmationWait);
  confirmed_ = client_.ReadHistory({.timeout = timeout, .node = node_}).has_value();
  return {};
}

Result<ScanPage> SalvageReader::Next() {
  if (address_.empty()) {
    if (auto valid = internal::ValidateRange(range_); !valid) {
      return std::unexpected(std::move(*valid.error()));
    }
    if (auto chosen = ChooseNode(); !chosen) return std::unexpected(std::move(chosen.error()));
  }
  const Result<std::string> document = client_.ReadDiagnostics(address_, std::exchange(next_, {}));
  if (!document) return std::unexpected(Explain(document.error()));
  const std::string_view text = *document;
  const std::size_t end = text.find('\n');
  ScanPage page;
  if (end == std::string_view::npos || !ParseHeading(text.substr(0, end)) ||
      !internal::DecodeScanPage(text.substr(end + 1), page)) {
    return std::unexpected(internal::MakeError(ErrorCode::kProtocol, ErrorClass::kFinal,
                                               "the node sent a malformed page"));
  }
  return page;
}

// Corruption affects single leases. Any other error would delay every further page by a timeout.
LeaseTimes SalvageReader::ReadLeases(const ScanPage& page) {
  LeaseTimes times;
  if (!serves_leases_) return times;
  const ReadOptions options{.level = kEventual.Else(OnUnmet::kServeAnyway), .node = node_};
  const Result<void> read = ReadLeaseTimes(client_, page, options, times);
  serves_leases_ = read.has_value() || internal::IsCausedByCorruption(read.error());
  return times;
}

Error SalvageReader::Explain(Error error) {
  if (error.code == ErrorCode::kDenied || error.code == ErrorCode::kNotCaughtUp) {
    error.detail +=
        ". With access control, --skip-damaged needs an administrator, or a member's certificate "
        "if the node cannot confirm permissions";
  }
  return error;
}

bool SalvageReader::ParseHeading(std::string_view text) {
  try {
    const Json heading = Json::parse(text);
    heading.at("index").get_to(index_);
    heading.at("next").get_to(next_);
    for (const Json& range : heading.at("lost")) {
      const auto first = DecodeBase64(range.at("first_base64").get<std::string>());
      const auto last = DecodeBase64(range.at("last_base64").get<std::string>());
      if (!first || !last) return false;
      // A range can continue from the previous page.
      if (lost_.empty() || lost_.back().last != *first) lost_.push_back({*first, *last});
      lost_.back().last = *last;
    }
    return true;
  } catch (const Json::exception&) {
    return false;
  }
}

std::uint64_t SalvageReader::OmittedEntries() const {
  return confirmed_ ? 0 : last_index_ - std::min(last_index_, index_);
}

std::vector<std::string> SalvageReader::Describe() const {
  std::vector<std::string> lines{"exported the state of node " + std::to_string(node_) +
                                 " at index " + std::to_string(index_) +
                                 (confirmed_ ? "" : ", which no quorum has confirmed as current")};
  for (const Range& range : lost_) lines.push_back(DescribeLostRange(range));
  if (const std::uint64_t omitted = OmittedEntries(); omitted > 0 || !lost_.empty()) {
    lines.push_back("the export is incomplete: it has " + Grouped(lost_.size()) +
                    (lost_.size() == 1 ? " lost key range" : " lost key ranges") + ", and omits " +
                    Grouped(omitted) + (omitted == 1 ? " later log entry" : " later log entries"));
  } else if (!complete()) {
    lines.emplace_back("the export may be incomplete, because other members may have later writes");
  }
  return lines;
}

Json SalvageReader::ToJson() const {
  Json json;
  json["node"] = node_;
  json["index"] = index_;
  json["confirmed"] = confirmed_;
  json["omitted_entries"] = OmittedEntries();
  Json& ranges = json["lost_ranges"] = Json::array();
  for (const Range& range : lost_) {
    Json& bounds = ranges.emplace_back();
    AddBytes(bounds, "first", range.first);
    AddBytes(bounds, "last", range.last);
  }
  return json;
}

}  // namespace quorate::tools
