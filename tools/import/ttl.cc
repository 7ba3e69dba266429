#include "tools/import/ttl.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <ctime>
#include <string>

#include "tools/common/settings.h"
#include "tools/import/json_stream_reader.h"

namespace quorate::tools {

Parsed<std::chrono::milliseconds> ParseRecordTtl(std::string_view ttl_ms) {
  const std::optional<double> ms = JsonValue{.text = std::string(ttl_ms)}.AsNumber();
  if (!ms || std::chrono::duration<double, std::milli>(*ms) > kLongestTtl) {
    return std::unexpected("\"ttl_ms\" must be a number of milliseconds, at most ten years");
  }
  return std::chrono::milliseconds(std::llround(std::ceil(std::max(*ms, 0.0))));
}

std::optional<FractionalSeconds> ParseExpiryDate(std::string_view text) {
  const std::string date(text);
  std::tm parts{};
  char* rest = ::strptime(date.c_str(), text.contains('T') ? "%Y-%m-%dT%T" : "%Y-%m-%d %T", &parts);
  if (rest == nullptr) return std::nullopt;
  const double fraction = *rest == '.' ? std::strtod(rest, &rest) : 0;
  std::tm zone{};
  rest = ::strptime(rest, "%z", &zone);
  if (rest == nullptr || *rest != '\0') return std::nullopt;
  return FractionalSeconds(static_cast<double>(::timegm(&parts) - zone.tm_gmtoff) + fraction);
}

bool SetTimeLeft(FractionalSeconds left, Record& record, RecordSink& sink) {
  if (left.count() <= 0) {
    sink.CountLoss("had already expired, and will not be imported");
    return false;
  }
  if (left > kLongestTtl) {
    sink.CountLoss("had a TTL of over ten years, which is shortened to ten years");
    left = kLongestTtl;
  }
  record.ttl = std::chrono::ceil<std::chrono::milliseconds>(left);
  return true;
}

}  // namespace quorate::tools
