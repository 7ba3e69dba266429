// Sets: each element is a key of its own, a read scans them all at one index.
#include "jepsen/workload/keys.h"
#include "jepsen/workload/workload.h"

namespace quorate::workload {
namespace {

awaitable<void> Add(Worker& worker, std::string set) {
  Operation operation = worker.Begin("add", set);
  const auto element = operation.at("op").get<std::uint64_t>();
  operation["value"] = element;
  const WriteOptions options = co_await worker.ChooseWrite(operation);
  const Change put = Change::Put(set + '/' + std::to_string(element), "");
  CallForms forms = worker.forms(operation);
  const auto reply = co_await forms.Apply(put, options);
  if (!reply) co_return worker.Fail(std::move(operation), reply.error());
  worker.Succeed(std::move(operation), *reply);
}

void AppendElements(const std::vector<Item>& items, const Range& range, Operation& elements) {
  for (const Item& item : items) elements.push_back(std::stoull(item.key.substr(range.first.size())));
}

awaitable<void> ReadSet(Worker& worker, std::string set, bool strong) {
  Operation operation = worker.Begin("read", set);
  ReadOptions read;
  if (strong) {
    operation["level"] = "strong";
    read.timeout = worker.run().settings.timeout;
  } else {
    read = worker.ChooseRead(operation);
  }
  const Range range = Range::Prefix(set + '/');
  Operation elements = Operation::array();
  if (auto http = strong ? std::nullopt : worker.ChoosePort(operation)) {
    const auto all = co_await http->Scan(range, read);
    if (!all) co_return worker.Fail(std::move(operation), all.error());
    AppendElements(all->items, range, elements);
    operation["result"] = std::move(elements);
    co_return worker.Succeed(std::move(operation), all->certificate);
  }
  ScanOptions options = ChooseScanOptions(worker.variety(), read, /*least_items=*/7);
  options.keys_only = worker.variety().Of(0.3);
  auto page = co_await worker.client().AsyncScan(range, options, use_awaitable);
  const Certificate certificate = page ? page->certificate : Certificate{};
  for (;;) {
    if (!page) co_return worker.Fail(std::move(operation), page.error());
    AppendElements(page->items, range, elements);
    if (!page->next) break;
    page = co_await worker.client().AsyncScanNext(page->next, options, use_awaitable);
  }
  operation["result"] = std::move(elements);
  worker.Succeed(std::move(operation), certificate);
}

class Set : public Workload {
 public:
  explicit Set(const std::string& prefix) : keys_(prefix + "s", 6, 50) {}

  awaitable<void> Next(Worker& worker) override {
    if (worker.chance().Of(0.4)) {
      co_await ReadSet(worker, keys_.ForRead(worker.chance()), false);
    } else {
      co_await Add(worker, keys_.ForWrite(worker.chance()));
    }
  }

  awaitable<void> Conclude(Worker& worker) override {
    for (const std::string& set : keys_.Recent()) co_await ReadSet(worker, set, true);
  }

 private:
  Keys keys_;
};

}  // namespace

std::unique_ptr<Workload> MakeSet(const std::string& prefix) {
  return std::make_unique<Set>(prefix);
}

}  // namespace quorate::workload
