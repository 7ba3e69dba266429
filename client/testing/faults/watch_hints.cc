#include "client/testing/faults/hints.h"
#include "client/testing/faults/notation.h"

namespace quorate::testing::internal {
namespace {

// Empty unless the call is the start or a message of a watch.
const KeySet& WatchedKeys(const CallRecord& call) {
  return call.kind == CallKind::kWatchStart ? call.facts().read : call.answer.changed;
}

bool Delivers(const CallRecord& call, const KeySet& keys) {
  return !call.is_lost && call.released_at && !call.answer.changed.Avoids(keys);
}

bool StartsWatchOf(const CallRecord& call, const KeySet& keys) {
  return call.kind == CallKind::kWatchStart && !call.is_lost && !call.facts().read.Avoids(keys);
}

bool IsCompactionNotice(const CallRecord& call) {
  return call.answer.status == Answer::Status::kCompacted;
}

std::uint64_t IndexOfChange(const CallRecord& call) {
  return call.kind == CallKind::kWrite ? call.answer.index : call.answer.first_index;
}

// A write or a lost message that lies between the program's knowledge and the start of its watch.
const CallRecord* FindSkippedChange(const Evidence& evidence, const CallRecord& start) {
  const KeySet& keys = start.facts().read;
  const CallRecord* const known = evidence.Previous(
      start, [&](const CallRecord& one) { return one.HasRead(keys) || Delivers(one, keys); });
  const std::optional<std::uint64_t> position = start.facts().position;
  const CallRecord* const change = evidence.First([&](const CallRecord& one) {
    const bool is_new =
        known != nullptr ? IndexOfChange(one) > known->answer.index : &one >= &evidence.call();
    const bool is_skipped = position ? IndexOfChange(one) <= *position : one.at < start.released_at;
    return is_new && is_skipped && (one.HasWritten(keys) || one.answer.changed.Meets(keys));
  });
  const auto delivers_it = [&](const CallRecord& one) {
    return Delivers(one, keys) && one.answer.first_index <= IndexOfChange(*change);
  };
  return change != nullptr && evidence.Next(start, delivers_it) == nullptr ? change : nullptr;
}

// The latest notice before `start`, unless a read has followed it. If an earlier notice has been
// followed by a read, the latest may be another watcher's, so it needs the connection of `start`.
const CallRecord* FindIgnoredNotice(const Evidence& evidence, const CallRecord& start) {
  const CallRecord* const notice = evidence.Previous(start, IsCompactionNotice);
  const CallRecord* const read = evidence.Previous(
      start, [&](const CallRecord& one) { return one.HasRead(start.facts().read); });
  if (notice == nullptr || read == nullptr) return notice;
  const bool is_own =
      ShareConnection(*notice, start) || evidence.Previous(*read, IsCompactionNotice) == nullptr;
  return read < notice && is_own ? notice : nullptr;
}

std::string AgainstGap(Evidence& evidence, const CallRecord& start) {
  if (const CallRecord* const notice = FindIgnoredNotice(evidence, start)) {
    return "After a compaction, as in " + evidence.Cite(*notice) +
           ", read the range again and watch from the index of that read.";
  }
  return start.facts().position
             ? "Advance the position only past changes that were delivered or read."
             : "Start it after the last change that was delivered, or from the index of a read.";
}

}  // namespace

std::string HintAtWatchGap(Evidence& evidence) {
  constexpr int kStarts = 4;  // enough for two breaks, or for a rejected start and its successor
  const auto starts = [&](const CallRecord& one) {
    return StartsWatchOf(one, WatchedKeys(evidence.call())) &&
           evidence.MayShareClient(evidence.call(), one);
  };
  const CallRecord* start =
      starts(evidence.call()) ? &evidence.call() : evidence.Next(evidence.call(), starts);
  for (int count = 0; count < kStarts && start != nullptr;
       ++count, start = evidence.Next(*start, starts)) {
    const CallRecord* const change = FindSkippedChange(evidence, *start);
    if (change == nullptr) continue;
    const std::optional<std::uint64_t> position = start->facts().position;
    return "The watch " + evidence.Cite(*start) +
           (position ? " started after index " + std::to_string(*position)
                     : " started at the present") +
           ", and skipped the change" + AtIndex(IndexOfChange(*change)) + " (" +
           evidence.Cite(*change) + "). " + AgainstGap(evidence, *start);
  }
  return "";
}

// A read on any connection may be this watcher's. Only a second notice on its own connection shows
// that it has tried again without one.
std::string HintAtIgnoredCompaction(Evidence& evidence) {
  const KeySet& keys = WatchedKeys(evidence.call());
  const CallRecord* const notice = evidence.Next(evidence.call(), IsCompactionNotice);
  if (keys.IsEmpty() || notice == nullptr) return "";
  const KeySet& range = notice->facts().read.IsEmpty() ? keys : notice->facts().read;
  const CallRecord* const next = evidence.Next(*notice, [&](const CallRecord& one) {
    const bool repeats = IsCompactionNotice(one) && ShareConnection(one, *notice) &&
                         one.text.key == notice->text.key;
    return repeats || (one.kind == CallKind::kRead && !one.facts().read.Avoids(range));
  });
  if (next != nullptr && next->kind == CallKind::kRead) return "";
  return evidence.Cite(*notice) + " reported the compaction, and no read of the range followed" +
         (next == nullptr ? "" : " before " + evidence.Cite(*next)) +
         ". Read it again, and watch from the index of that read.";
}

std::string HintAtAbandonedWatch(Evidence& evidence) {
  const KeySet& keys = WatchedKeys(evidence.call());
  const auto starts = [&keys](const CallRecord& one) { return StartsWatchOf(one, keys); };
  if (keys.IsEmpty() || evidence.Next(evidence.call(), starts) != nullptr) return "";
  return "No call after " + evidence.Cite(evidence.call()) +
         " starts the watch again. Check that the program notices when a watch ends.";
}

// Further writes of the watched range are the work of a producer, and show no use of the copy.
std::string HintAtLaggingCopy(Evidence& evidence) {
  const CallRecord& event = evidence.call();
  const std::string advice =
      ". If it relies on watched data, check the age or the index of that data first.";
  if (!event.released_at)
    return "The program ended before it received " + evidence.Cite(event) + advice;
  const CallRecord* const start = evidence.Previous(
      event, [&](const CallRecord& one) { return StartsWatchOf(one, event.answer.changed); });
  if (start == nullptr) return "";
  const CallRecord* const write = evidence.Next(event, [&](const CallRecord& one) {
    return one.IsOwnWrite() && ShareConnection(one, event) && one.at < event.released_at &&
           one.facts().written.Avoids(start->facts().read) &&
           one.facts().compared.Avoids(event.answer.changed);
  });
  if (write == nullptr) return "";
  return "The program sent " + evidence.Cite(*write) + " before it received " +
         evidence.Cite(event) + advice;
}

// The HTTP API sends each change as an event of its own.
std::string HintAtBatch(Evidence& evidence) {
  const CallRecord* const batch = evidence.First([](const CallRecord& one) {
    return one.answer.changes > 1 && !one.is_lost && one.text.port != Port::kHttp;
  });
  if (WatchedKeys(evidence.call()).IsEmpty() || batch == nullptr || batch <= &evidence.call() ||
      batch->answer.first_index == batch->answer.index) {
    return "";
  }
  if (!ShareConnection(*batch, evidence.call()) &&
      !batch->answer.changed.Meets(WatchedKeys(evidence.call())))
    return "";
  return evidence.Cite(*batch) + " delivered " + Counted(batch->answer.changes, "change") +
         " at once, and was the first response to deliver several. Check that the program handles "
         "all of them.";
}

}  // namespace quorate::testing::internal
