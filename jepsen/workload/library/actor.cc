#include "jepsen/workload/library/actor.h"

#include <algorithm>
#include <thread>

#include "jepsen/workload/library/keys.h"

namespace quorate::library {

std::string Actor::AnyKey() const {
  return std::string(kData) + kDataNames[chance.Below(kDataNames.size())];
}

Range Actor::AnyRange() const {
  if (chance.Of(0.5)) return Range::Prefix(kData);
  const std::string one = AnyKey();
  const std::string other = AnyKey();
  if (one == other || chance.Of(0.3)) return Range::Prefix(one);
  return {std::min(one, other), std::max(one, other)};
}

std::int64_t Actor::AnyTimeWithin(milliseconds longest) const {
  const auto limit = static_cast<std::uint64_t>(std::chrono::microseconds(longest).count());
  return context.Now() + static_cast<std::int64_t>(chance.Below(limit));
}

void Actor::PauseUpTo(milliseconds longest) const {
  std::this_thread::sleep_for(longest * chance.Uniform());
}

Json Actor::Begin(const char* call) const {
  return {{"call", call}, {"client", number}, {"began", context.Now()}};
}

Json Actor::BeginPut(const char* call, const std::string& key, const std::string& value) const {
  Json entry = Begin(call);
  entry["value"] = Abbreviated(value);
  entry["steps"].push_back(Json::array({"put", key}));
  return entry;
}

void Actor::End(const char* kind, Json entry) const {
  entry["seen"] = client.Seen().index;
  context.Record(kind, std::move(entry));
}

void Actor::EndWrite(Json entry, std::uint64_t revision, const Token& token) const {
  entry.update({{"result", "ok"}, {"index", revision}, {"token", token.index}});
  End("write", std::move(entry));
}

void Actor::EndWrite(Json entry, const Error& error) const {
  entry["result"] = error.maybe_applied() ? "info" : "fail";
  entry["error"] = ToString(error.code);
  if (error.code == ErrorCode::kCompareFailed) entry["index"] = error.have;
  End("write", std::move(entry));
}

void Await(const std::function<bool()>& condition) {
  while (!condition()) std::this_thread::sleep_for(milliseconds(50));
}

}  // namespace quorate::library
