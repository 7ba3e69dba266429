// Texts that grow: each append answers what was there before, so that a lost or doubled one shows.
#include "jepsen/workload/keys.h"
#include "jepsen/workload/workload.h"

namespace quorate::workload {
namespace {

awaitable<void> AppendOne(Worker& worker, std::string key) {
  Operation operation = worker.Begin("append", key);
  std::string piece = std::to_string(operation.at("op").get<std::uint64_t>()) + ' ';
  operation["value"] = piece;
  const Change append = Change::Append(key, piece);
  const WriteOptions options = co_await worker.ChooseWrite(operation);
  if (worker.variety().Of(0.3)) {  // Only later operations show the effect of this form.
    CallForms forms = worker.forms(operation);
    const auto blind = co_await forms.Apply(append, options);
    if (!blind) co_return worker.Fail(std::move(operation), blind.error());
    co_return worker.Succeed(std::move(operation), *blind);
  }
  Transaction transaction;
  transaction.Then(Change::Get(key)).Then(append);
  CallForms forms = worker.forms(operation);
  const auto reply = co_await forms.Execute(transaction, options);
  if (!reply) co_return worker.Fail(std::move(operation), reply.error());
  const ChangeResult& before = reply->results.at(0);
  operation["result"] = before.found ? Operation(before.value) : Operation(nullptr);
  worker.Succeed(std::move(operation), reply->write);
}

class Append : public Workload {
 public:
  explicit Append(const std::string& prefix) : keys_(prefix + "t", 8, 60) {}

  awaitable<std::string> Prepare(Worker& worker) override {
    if (!worker.run().settings.reads_locally()) co_return std::string();
    co_return co_await AddGlobalPrefix(worker, "t");
  }

  awaitable<void> Next(Worker& worker) override {
    return ReadOrWrite(worker, keys_, Form::kText, AppendOne);
  }

  awaitable<void> Conclude(Worker& worker) override {
    co_await ReadAll(worker, keys_.Recent(), Form::kText);
  }

 private:
  // Short texts: each answer has all of one.
  Keys keys_;
};

}  // namespace

std::unique_ptr<Workload> MakeAppend(const std::string& prefix) {
  return std::make_unique<Append>(prefix);
}

}  // namespace quorate::workload
