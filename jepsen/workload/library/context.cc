#include "jepsen/workload/library/context.h"

#include <iostream>
#include <utility>

#include "base/json_text.h"
#include "client/common/fnv.h"
#include "jepsen/workload/library/keys.h"
#include "jepsen/workload/routes.h"

namespace quorate::library {

Context::Context(Json settings)
    : settings_(std::move(settings)), tracked_{kLock, kElection, ProclaimedKey()} {
  for (const char* name : kDataNames) tracked_.insert(std::string(kData) + name);
  for (std::uint64_t number = 0; number < kSites * kClientsPerSite; ++number) {
    clients_.push_back(std::make_unique<Client>(OptionsOf(number)));
  }
}

Options Context::OptionsOf(std::uint64_t number) const {
  Chance chance(Number("seed") * kSites * kClientsPerSite + number);
  Options options{.endpoints = {settings_.at("endpoints").get<std::string>()},
                  .name = "quorate-library",
                  .timeout = milliseconds(Number("timeout_ms") / 2 << chance.Below(3)),
                  .wait_for_nodes = chance.Of(0.5)};
  if (const std::string certs = settings_.at("certs"); !certs.empty()) {
    options.tls = {certs + "/authority.crt", certs + "/client.crt", certs + "/client.key"};
  }
  if (const Json& sites = settings_.at("sites"); !sites.empty()) {
    options.routes = workload::SplitRoutes(sites[number % sites.size()].get<std::string>());
  }
  return options;
}

Token Context::Latest() const {
  Token latest;
  for (const auto& one : clients_) {
    if (const Token seen = one->Seen(); seen.index > latest.index) latest = seen;
  }
  return latest;
}

std::string Context::NewValue() {
  return std::to_string(++values_) + "0000";
}

std::string Context::Track(std::string key) {
  const std::lock_guard guard(mutex_);
  tracked_.insert(key);
  return key;
}

std::set<std::string> Context::tracked() const {
  const std::lock_guard guard(mutex_);
  return tracked_;
}

std::int64_t Context::Now() const {
  using std::chrono::microseconds;
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return (std::chrono::floor<microseconds>(now) - microseconds(Number("origin_us"))).count();
}

void Context::Record(const char* kind, Json entry) const {
  entry["f"] = kind;
  entry["at"] = Now();
  const std::string line = JsonText(entry) + '\n';
  const std::lock_guard guard(mutex_);
  std::cout << line << std::flush;
}

std::string Abbreviated(const std::string& value) {
  constexpr std::size_t kKeptBytes = 20;
  if (value.size() <= kKeptBytes) return value;
  return value.substr(0, kKeptBytes) + '#' + std::to_string(Fnv1a32(value));
}

Json Describe(const std::vector<Item>& items) {
  Json described = Json::array();
  for (const Item& item : items) {
    described.push_back(Json::array({item.key, Abbreviated(item.value), item.revision}));
  }
  return described;
}

Json Describe(const Range& range) {
  return Json::array({range.first, range.last});
}

Json Describe(Found found) {
  return found == Found::kUnknown ? Json() : Json(found == Found::kYes);
}

}  // namespace quorate::library
