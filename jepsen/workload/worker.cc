#include "jepsen/workload/worker.h"

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/thread_pool.hpp>
#include <cinttypes>
#include <cstdio>

#include "jepsen/workload/padding.h"

namespace quorate::workload {
namespace {

// More than any result has besides one padded value, so that its limit is never reached.
constexpr std::size_t kResultOverhead = 16384;

std::uint64_t SeedOfWorker(const Settings& settings, int number) {
  return settings.seed * 1'000'003 + static_cast<std::uint64_t>(number);
}

Operation ToJson(const Certificate& certificate) {
  char incarnation[17];
  std::snprintf(incarnation, sizeof incarnation, "%016" PRIx64, certificate.incarnation);
  Operation json = {{"node", certificate.node},
                    {"term", certificate.term},
                    {"index", certificate.applied_index},
                    {"entry_term", certificate.entry_term}};
  // An HTTP reply has the incarnation only in its token, and the empty state has no token.
  if (certificate.incarnation != 0 || certificate.applied_index != 0) {
    json["incarnation"] = incarnation;
  }
  if (certificate.age) json["age_us"] = certificate.age->count();
  json["lag"] = certificate.lag;
  json["basis"] = ToString(certificate.basis);
  json["fresh_index"] = certificate.fresh_index;
  json["waited_us"] = certificate.waited.count();
  json["via_leader"] = certificate.via_leader;
  if (certificate.keys_current) json["keys_current"] = true;
  return json;
}

Operation ToJson(const Error& error, bool is_native) {
  Operation json = {{"code", ToString(error.code)},
                    {"class", ToString(error.error_class)},
                    {"detail", error.detail}};
  // What was compared has an index: 0 says that the key was absent. HTTP does not report it.
  const bool compared = is_native && error.code == ErrorCode::kCompareFailed;
  if (error.have != 0 || error.want != 0 || compared) {
    json["have"] = error.have;
    json["want"] = error.want;
  }
  if (error.age) json["age_us"] = error.age->count();
  if (error.because) json["because"] = ToString(*error.because);
  return json;
}

const char* Name(OnUnmet on_unmet) {
  constexpr const char* kNames[] = {"wait", "refuse", "serve"};
  return kNames[static_cast<std::size_t>(on_unmet)];
}

std::vector<std::string> Rotated(std::vector<std::string> endpoints, int by) {
  std::rotate(endpoints.begin(), endpoints.begin() + by % std::ssize(endpoints), endpoints.end());
  return endpoints;
}

// Blocks, so it must not run on the client's loop.
awaitable<std::vector<Member>> KnownNodes(Client& client) {
  co_return client.Members();
}

}  // namespace

void Spawn(Run& run, awaitable<void> work) {
  boost::asio::co_spawn(run.io, std::move(work), [](std::exception_ptr error) {
    if (error) std::rethrow_exception(error);
  });
}

awaitable<void> Pause(Run& run, std::chrono::microseconds time) {
  boost::asio::steady_timer timer(run.io, time);
  co_await timer.async_wait(use_awaitable);
}

Worker::Worker(Run& run, int number, const Worker* partner)
    : run_(run),
      number_(number),
      chance_(SeedOfWorker(run.settings, number)),
      variety_(run.settings.vary, SeedOfWorker(run.settings, number)),
      writes_in_session_((number % 2 == 1) != variety_.Of(0.5)),
      process_(run.next_process++),
      link_(partner != nullptr ? partner->link_ : Connect(run.settings.endpoints)),
      timer_(run.io) {}

std::shared_ptr<Worker::Link> Worker::Connect(std::vector<std::string> endpoints) {
  Options options = ChooseClientOptions(variety_, run_.habits, run_.settings.value_bytes);
  options.endpoints = Rotated(std::move(endpoints), number_);
  options.name = "quorate-workload " + std::to_string(number_);
  options.timeout = run_.settings.timeout;
  options.tls = run_.settings.tls;
  options.sign_in = run_.settings.sign_in;
  if (const auto& regions = run_.settings.regions; !regions.empty()) {
    options.routes = regions[static_cast<std::size_t>(number_) % regions.size()];
  }
  options.observer.on_call = [this](const CallEvent& event) {
    if (on_call_) on_call_(event);
  };
  const bool races = options.race_reads;
  if (run_.settings.bug == Bug::kNoRaces) options.race_reads = false;
  return std::make_shared<Link>(run_.io, options, races);
}

Operation Worker::Begin(const char* function, const std::string& key) {
  Operation operation = {{"op", run_.recorder.NextNumber()}, {"client", process_}, {"f", function}};
  if (!key.empty()) operation["key"] = key;
  operation["invoked"] = run_.recorder.Now();
  return operation;
}

void Worker::Succeed(Operation operation, const Certificate& certificate) {
  operation["returned"] = run_.recorder.Now();
  operation["type"] = "ok";
  operation["certificate"] = ToJson(certificate);
  last_node_ = certificate.node;
  run_.recorder.End(operation);
}

void Worker::Succeed(Operation operation) {
  operation["returned"] = run_.recorder.Now();
  operation["type"] = "ok";
  run_.recorder.End(operation);
}

void Worker::SucceedAt(Operation operation, std::uint64_t index) {
  operation["certificate"] = {{"index", index}};
  Succeed(std::move(operation));
}

void Worker::Succeed(Operation operation, const WriteReply& reply) {
  operation["revision"] = reply.revision;
  Succeed(std::move(operation), reply.certificate);
}

void Worker::Fail(Operation operation, const Error& error) {
  const bool unknown = FirstCallMayApply(error);
  operation["returned"] = run_.recorder.Now();
  operation["type"] = unknown ? "info" : "fail";
  operation["attempts"] = error.attempts;
  operation["error"] = ToJson(error, !operation.contains("port"));
  run_.recorder.End(operation);
  if (unknown) process_ = run_.next_process++;
  const bool in_session = operation.value("session", std::uint64_t{0}) == link_->session.id();
  if (in_session && error.code == ErrorCode::kOutOfOrder) link_->session = {};
}

void Worker::Refuse(Operation operation, const char* code, const std::string& detail) {
  operation["returned"] = run_.recorder.Now();
  operation["type"] = "fail";
  operation["error"] = {{"code", code}, {"class", "final"}, {"detail", detail}};
  run_.recorder.End(operation);
}

std::chrono::milliseconds Worker::ChooseTimeout() {
  return variety_.Of(0.3) ? std::chrono::milliseconds(0) : run_.settings.timeout;
}

ReadOptions Worker::ChooseRead(Operation& operation, std::optional<Level> strong) {
  const Settings& settings = run_.settings;
  const ReadLevel chosen =
      strong ? ReadLevel{"strong", *strong} : settings.levels[chance_.Below(settings.levels.size())];
  const bool session = chosen.name == "session";
  ReadOptions options;
  ChooseLabels(variety_, options);
  options.explain = variety_.Of(0.1);
  options.timeout = ChooseTimeout();
  options.level = chosen.level;
  options.session_guarantees = false;
  operation["level"] = chosen.name;
  if (session) {
    const Token seen = client().Seen();
    operation["min_index"] = seen.index;
    // The library's own guarantee, and a token that is asked for, must come to the same.
    options.session_guarantees = chance_.Of(0.5);
    if (seen && !*options.session_guarantees) options.level = AtLeast(seen);
  }
  if (options.level.local) {
    operation["local"] = true;
    options.session_guarantees = chance_.Of(0.25);
  }
  if (options.level.max_age) operation["max_age_us"] = options.level.max_age->count();
  if (options.level.max_lag > 0) operation["max_lag"] = options.level.max_lag;
  if (options.level.bounded() || (session && options.level.token)) {
    const double choice = chance_.Uniform();
    if (choice < 0.2) options.level.on_unmet = OnUnmet::kRefuse;
    if (choice > 0.9) options.level.on_unmet = OnUnmet::kServeAnyway;
    operation["on_unmet"] = Name(options.level.on_unmet);
  }
  const bool may_pin = run_.habits.pins_reads && !settings.nodes.empty();
  if (may_pin && chance_.Of(chosen.name == "strong" ? 0.5 : 0.75)) {
    options.node = settings.nodes[chance_.Below(settings.nodes.size())];
    operation["node"] = options.node;
  }
  if (options.session_guarantees == link_->session_guarantees && variety_.Of(0.5)) {
    options.session_guarantees.reset();
  }
  return options;
}

awaitable<Result<GetReply>> Worker::Get(std::string key, ReadOptions options, CallForms chosen) {
  if (!chosen.uses_http() && variety_.Of(run_.habits.impatient_share)) {
    ReadOptions impatient = options;
    GiveUpEarly(run_.io, variety_, run_.settings.timeout / 10, impatient);
    auto got = co_await forms().Get(key, impatient);
    if (got) co_return got;
  }
  co_return co_await chosen.Get(key, options);
}

// Races that are given up delay the later ones, and a new client first waits for its endpoints.
bool Worker::RacesPromptly(const ReadOptions& options, const CallForms& chosen) const {
  if (options.node != 0) return false;
  if (chosen.uses_http()) return true;
  return link_->races && link_->has_read && run_.habits.impatient_share == 0;
}

awaitable<void> Worker::Read(std::string key, Form form, std::optional<Level> strong) {
  Operation operation = Begin("read", key);
  ReadOptions options;
  if (strong && !strong->local) {
    operation["level"] = "strong";
    options.timeout = run_.settings.timeout;
  } else {
    options = ChooseRead(operation, strong);
  }
  const CallForms chosen = strong && !strong->local ? forms() : forms(operation);
  if (RacesPromptly(options, chosen)) operation["races"] = true;
  const auto got = co_await Get(key, options, chosen);
  if (!got) co_return Fail(std::move(operation), got.error());
  if (!chosen.uses_http()) link_->has_read = true;
  if (!got->found) {
    operation["result"] = nullptr;
  } else if (form == Form::kNumber) {
    operation["result"] = std::stoll(got->value);
  } else {
    operation["result"] = Unpadded(got->value);
  }
  operation["revision"] = got->revision;
  Succeed(std::move(operation), got->certificate);
}

awaitable<WriteOptions> Worker::ChooseWrite(Operation& operation) {
  const Settings& settings = run_.settings;
  WriteOptions options;
  ChooseLabels(variety_, options);
  options.timeout = ChooseTimeout();
  if (variety_.Of(0.1)) options.idempotency_key = run_.NewIdempotencyKey();
  if (variety_.Of(0.1)) options.max_result_bytes = settings.value_bytes + kResultOverhead;
  if (writes_in_session_) {
    if (variety_.Of(0.02)) link_->session = {};  // Other workers may still be writing in it.
    const SessionOptions session = ChooseSessionOptions(variety_);
    options.session = co_await OpenSessionWith(session);
  }
  if (options.session) {
    options.timeout = 3 * settings.timeout;
    NameCommand(operation, options.session);
  }
  // A session has state that an unknown outcome can corrupt, so its writes give up more often.
  if (!variety_.Of(run_.habits.impatient_share * (options.session ? 3 : 1))) co_return options;
  operation["impatient"] = true;
  if (!settings.nodes.empty() && variety_.Of(0.2)) {
    options.node = settings.nodes[variety_.Below(settings.nodes.size())];
  } else {
    GiveUpEarly(run_.io, variety_, settings.timeout, options);
  }
  co_return options;
}

std::optional<http::Calls> Worker::ChoosePort(Operation& operation) {
  const Settings& settings = run_.settings;
  if (operation.erase("port") > 0) operation.erase("node");  // of an earlier attempt
  if (operation.contains("session") || !variety_.Of(run_.habits.http_share)) return std::nullopt;
  // While members are being replaced, only a recent reply shows which nodes exist.
  const std::uint64_t any =
      settings.nodes.empty() ? last_node_ : settings.nodes[variety_.Below(settings.nodes.size())];
  const std::uint64_t node = operation.value("node", any);
  if (!settings.http_ports.contains(node)) return std::nullopt;
  operation["node"] = node;
  operation["port"] = "http";
  return http::Calls(run_.http, {node, number_},
                     {client(), variety_, settings.timeout, link_->session_guarantees});
}

awaitable<Session> Worker::OpenSession(std::chrono::milliseconds ttl) {
  return OpenSessionWith(SessionOptions().Ttl(ttl));
}

awaitable<Session> Worker::OpenSessionWith(SessionOptions options) {
  if (link_->session && !link_->session.lost()) co_return link_->session;
  CallOptions call;
  ChooseLabels(variety_, call);
  call.timeout = ChooseTimeout();
  if (variety_.Of(run_.habits.impatient_share)) {
    GiveUpEarly(run_.io, variety_, run_.settings.timeout, call);
  }
  const auto opened = co_await client().AsyncOpenSession(options, call, use_awaitable);
  link_->session = opened ? *opened : Session();
  co_return link_->session;
}

void Worker::NameCommand(Operation& operation, const Session& session) {
  operation["session"] = session.id();
  operation["seq"] = link_->next_seq++;
}

awaitable<void> Worker::Forget() {
  boost::asio::thread_pool thread(1);
  std::vector<Member> members =
      co_await boost::asio::co_spawn(thread, KnownNodes(client()), use_awaitable);
  std::vector<std::string> known;  // the starting endpoints may all have been replaced
  for (Member& member : members) known.push_back(std::move(member.address));
  client().Close();  // Otherwise the end of its handle would close the session.
  link_ = Connect(std::move(known));
}

awaitable<void> Worker::Sleep(std::chrono::microseconds time) {
  if (run_.stopping) co_return;
  boost::system::error_code ignored;
  timer_.expires_after(time);
  co_await timer_.async_wait(boost::asio::redirect_error(use_awaitable, ignored));
}

}  // namespace quorate::workload
