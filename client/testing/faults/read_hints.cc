#include "client/testing/faults/hints.h"

namespace quorate::testing::internal {
namespace {

// A write of these keys that the later state has and the earlier one lacks.
const CallRecord* FindWriteBetween(const Evidence& evidence, const KeySet& keys,
                                   const CallRecord& earlier, const CallRecord& later) {
  return evidence.First([&](const CallRecord& one) {
    return one.HasWritten(keys) && one.answer.index > earlier.answer.index &&
           one.answer.index <= later.answer.index;
  });
}

std::string FreshRead(const CallRecord& read, const std::string& newer) {
  if (read.text.port == Port::kEtcd) return "use a linearizable read.";
  if (read.facts().position) return "replace its older token with that of " + newer + ".";
  return "use a strong read, or a session read with the token of " + newer + ".";
}

}  // namespace

std::string HintAtReadGoingBack(Evidence& evidence) {
  const CallRecord& read = evidence.call();
  const CallRecord* const earlier = evidence.Previous(
      read, [&](const CallRecord& one) { return one.HasRead(read.facts().read); });
  if (!read.answer.ok() || earlier == nullptr || !evidence.MayShareClient(*earlier, read) ||
      FindWriteBetween(evidence, read.facts().read.Intersection(earlier->facts().read), read,
                       *earlier) == nullptr) {
    return "";
  }
  const std::string name = evidence.Cite(*earlier);
  return evidence.Cite(read) + " returned older data than " + name +
         ". If reads must not go back, " + FreshRead(read, name);
}

std::string HintAtMissedWrite(Evidence& evidence) {
  const CallRecord& read = evidence.call();
  const CallRecord* const write = evidence.Previous(read, [&](const CallRecord& one) {
    return one.HasWritten(read.facts().read) && one.answer.index > read.answer.index;
  });
  if (!read.answer.ok() || write == nullptr) return "";
  const std::string name = evidence.Cite(*write);
  return evidence.Cite(read) + " missed the write " + name + ". If it must see that write, " +
         FreshRead(read, name);
}

std::string HintAtTornRead(Evidence& evidence) {
  const CallRecord& read = evidence.call();
  const CallRecord* const earlier =
      evidence.Previous(read, [](const CallRecord& one) { return one.HasRead(one.facts().read); });
  if (read.kind != CallKind::kRead || earlier == nullptr || earlier->Repeats(read) ||
      !evidence.MayShareClient(*earlier, read))
    return "";
  const CallRecord* const write = FindWriteBetween(evidence, earlier->facts().read, *earlier, read);
  if (write == nullptr || FindWriteBetween(evidence, read.facts().read, *earlier, read) == nullptr)
    return "";
  return "The write " + evidence.Cite(*write) + " came between the reads " +
         evidence.Cite(*earlier) + " and " + evidence.Cite(read) +
         ". If their results must agree, read both at one index.";
}

std::string HintAtIgnoredReadError(Evidence& evidence) {
  const CallRecord& read = evidence.call();
  const auto retries = [&read](const CallRecord& one) {
    return one.kind == CallKind::kRead && one.answer.ok() &&
           (one.Repeats(read) || !one.facts().read.Avoids(read.facts().read));
  };
  // If the read is repeated, a write in between may be that of any other thread.
  if (read.kind != CallKind::kRead || evidence.Next(read, retries) != nullptr) return "";
  const Clock::duration failed_at =
      read.was_held && read.timeout.count() > 0 ? read.at + read.timeout : read.at;
  const CallRecord* const next = evidence.Next(read, [&](const CallRecord& one) {
    return one.IsOwnWrite() && one.at >= failed_at &&
           (ShareConnection(read, one) ||
            (one.facts().written.Meets(read.facts().read) && evidence.MayShareClient(read, one)));
  });
  if (next == nullptr) return "";
  return "The write " + evidence.Cite(*next) + " followed without a successful repeat of " +
         evidence.Cite(read) +
         ". Check that the program does not take a failed read for an absent key or the end of a "
         "list.";
}

}  // namespace quorate::testing::internal
