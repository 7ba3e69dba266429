#include "src/etcd_api/watch/fetcher.h"

#include "src/etcd_api/watch/page_memory.h"

namespace quorate::etcd_api::watch {

Fetcher::~Fetcher() {
  for (const auto& [key, read] : reads_) read->cancellation.Cancel();
}

Fetcher::Pending Fetcher::Fetch(const Interest& interest, std::uint64_t position,
                                memory::Charge reserved, Callback done,
                                std::optional<EntryOffset> offset) {
  auto callback = std::make_shared<const Callback>(std::move(done));
  Key key{position, interest.range.first, interest.range.last, interest.previous,
          offset ? std::optional(offset->changes) : std::nullopt};
  const auto rest = resting_.find(key);
  const bool starts = rest == resting_.end() ? !reads_.contains(key)
                                             : rest->second.reader.lock() == reserved.account();
  // A watch that has waited for memory is running out of time.
  if (rest != resting_.end() && reserved.bytes() > 0) rest->second.ticks = 1;
  ReadPtr& read = reads_[key];
  if (read == nullptr)
    read = std::make_shared<Read>(Read{std::move(key), std::move(reserved), offset});
  if (starts) {
    resting_.erase(read->key);
    Enqueue(read);
  }
  read->callbacks.emplace_back(callback);
  StartReads();
  return callback;
}

void Fetcher::Enqueue(const ReadPtr& read) {
  const AccountPtr account = read->reserved.account();
  Connection& connection = connections_[account];
  if (connection.places == kMaxPerConnection) return connection.backlog.push_back(read);
  ++connection.places;
  ready_.Push({read, account}, account.get());
}

// Passes the place to the connection's next read, if it has one.
void Fetcher::ReleasePlace(const AccountPtr& account) {
  Connection& connection = connections_.at(account);
  if (!connection.backlog.empty()) {
    ready_.Push({std::move(connection.backlog.front()), account}, account.get());
    connection.backlog.pop_front();
  } else if (--connection.places == 0) {
    connections_.erase(account);
  }
}

void Fetcher::StartReads() {
  while (!ready_.empty() && running_ < kMaxRunning) {
    const Ready next = ready_.Pop();
    const ReadPtr read = next.read.lock();  // null if Prune() has removed it
    read != nullptr ? Start(read) : ReleasePlace(next.account);
  }
}

void Fetcher::Start(const ReadPtr& read) {
  const auto& [position, first, last, previous, skipped] = read->key;
  const AccountPtr account = read->reserved.account();
  ++running_;
  ReadChargedPage(
      *source_,
      {.range = {first, last},
       .after = position,
       .answer_at = position + 1,
       .cancellation = read->cancellation,
       .previous = previous,
       .caller = reinterpret_cast<std::uintptr_t>(account.get()),
       .offset = read->offset},
      std::move(read->reserved),
      [weak = weak_from_this(), read, account](Result<ChangePage> page, memory::Charge charge) {
        if (const auto self = weak.lock())
          self->OnPage(read, account, std::move(page), std::move(charge));
      });
}

void Fetcher::OnPage(const ReadPtr& read, const AccountPtr& account, Result<ChangePage> page,
                     memory::Charge charge) {
  if (!read->callbacks.empty()) {  // otherwise Prune() has removed it
    reads_.erase(read->key);
    if (page && !read->offset && page->changes.size() > kManyChanges)
      resting_[read->key] = {kRestTicks, account};
  }
  --running_;
  ReleasePlace(account);
  StartReads();
  const auto& [position, first, last, previous, skipped] = read->key;
  Result<std::shared_ptr<ChangeWindow>> window;
  if (page) {
    window = std::make_shared<ChangeWindow>(keys_, Range{first, last}, position, previous, account);
    (*window)->Append(*std::move(page), std::move(charge));
  } else {
    window = std::unexpected(std::move(page.error()));
  }
  for (const auto& weak : read->callbacks) {
    if (const auto callback = weak.lock()) (*callback)(window);
  }
}

void Fetcher::Prune() {
  std::erase_if(reads_, [](const auto& entry) {
    Read& read = *entry.second;
    std::erase_if(read.callbacks, [](const auto& callback) { return callback.expired(); });
    if (read.callbacks.empty()) read.cancellation.Cancel();
    return read.callbacks.empty();
  });
  for (auto& [account, connection] : connections_) {
    std::erase_if(connection.backlog, [](const auto& read) { return read.expired(); });
  }
  for (auto& [key, rest] : resting_) {
    if (--rest.ticks == 0 && reads_.contains(key)) Enqueue(reads_.at(key));
  }
  if (std::erase_if(resting_, [](const auto& entry) { return entry.second.ticks == 0; }) > 0)
    StartReads();
}

}  // namespace quorate::etcd_api::watch
