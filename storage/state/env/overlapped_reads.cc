#include "storage/state/env/overlapped_reads.h"

#include <numeric>
#include <utility>
#include <vector>

namespace quorate::storage {
namespace {

// A read learns of each block from the previous one: a filter, an index, a key, another index and
// the value. Each round advances all reads by one block.
constexpr int kMaxOverlapRounds = 8;
// Beyond this size, the transfer takes longer than the waits that overlapping saves.
constexpr std::size_t kMaxOverlappedBytes = 4 << 20;
// A round that finds everything loaded costs as much CPU as the reads themselves. It is left out if
// a sample of this size needs no further block.
constexpr std::size_t kSampledReads = 12;

bool SeemLoaded(const std::vector<std::size_t>& pending,
                const std::function<std::size_t(std::size_t)>& read) {
  if (pending.size() < 2 * kSampledReads) return false;
  NoWaiting attempt;
  for (std::size_t i = 0; i < kSampledReads && !attempt.miss; ++i) {
    read(pending[i * pending.size() / kSampledReads]);
  }
  return !attempt.miss;
}

}  // namespace

void OverlapReads(std::size_t count, const std::function<std::size_t(std::size_t)>& read) {
  if (count < 2 || NoWaiting::Current() != nullptr) return;
  std::vector<std::size_t> pending(count);
  std::iota(pending.begin(), pending.end(), 0);
  std::size_t read_bytes = 0;
  for (int round = 0; round < kMaxOverlapRounds; ++round) {
    std::size_t started_bytes = 0;
    for (const std::size_t number : std::exchange(pending, {})) {
      if (read_bytes + started_bytes >= kMaxOverlappedBytes) break;
      NoWaiting attempt;
      attempt.starts_reads = true;
      read_bytes += read(number);
      started_bytes += attempt.started_bytes;
      if (attempt.miss) pending.push_back(number);
    }
    if (pending.empty()) return;
    // The read that started last ends at about the same time as the whole round.
    read_bytes += read(pending.back());
    pending.pop_back();
    if (SeemLoaded(pending, read)) return;
  }
}

}  // namespace quorate::storage
