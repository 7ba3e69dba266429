#include "quorate/certificate.h"

#include <chrono>
#include <ratio>
#include <string>
#include <string_view>

namespace quorate {
namespace {

// Ages are rounded up, because they are upper bounds.
std::string DescribeCertifiedAge(const Certificate& certificate) {
  using std::chrono::milliseconds;
  using Tenths = std::chrono::duration<std::int64_t, std::ratio<1, 10'000>>;
  if (!certificate.age) return "of unknown age";
  const std::chrono::microseconds age = *certificate.age;
  if (age.count() == 0) return "current when asked";
  const std::int64_t tenths = std::chrono::ceil<Tenths>(age).count();
  const std::string number = age < milliseconds(10)
                                 ? std::to_string(tenths / 10) + "." + std::to_string(tenths % 10)
                                 : std::to_string((tenths + 9) / 10);
  return "at most " + number + " ms old";
}

std::string DescribeBasis(Basis basis) {
  switch (basis) {
    case Basis::kReadIndex:
      return "confirmed by a quorum";
    case Basis::kLease:
      return "leader's lease";
    case Basis::kAnchor:
      return "anchor";
    case Basis::kCommit:
      return "committed";
    case Basis::kAsOf:
      return "as of that index";
    case Basis::kNone:
      break;
  }
  return "no bound known";
}

}  // namespace

std::string ToString(const Certificate& certificate) {
  std::string text = "index " + std::to_string(certificate.applied_index) + ", term " +
                     std::to_string(certificate.term) + ", node " +
                     std::to_string(certificate.node) + ", ";
  const std::string basis = DescribeBasis(certificate.basis);
  if (certificate.basis == Basis::kCommit) return text + basis;
  if (certificate.basis == Basis::kAsOf) {
    return text + basis + " (the node has applied " + std::to_string(certificate.fresh_index) + ")";
  }
  if (certificate.basis == Basis::kNone && !certificate.age) return text + "of unknown age";
  if (certificate.keys_current) text += "these keys current, others ";
  text += DescribeCertifiedAge(certificate);
  if (certificate.age && certificate.lag > 0) {
    text += " but for the last " + std::to_string(certificate.lag) +
            (certificate.lag == 1 ? " entry" : " entries");
  }
  return text + " (" + basis + (certificate.via_leader ? ", via the leader)" : ")");
}

}  // namespace quorate
