#include "jepsen/check/history/sentence.h"

#include <cstdio>

namespace quorate::check {

std::string Called(const History& history, const Operation& op) {
  std::string text(Name(op.function));
  text += history.has_numbers ? " #" : " of line ";
  text += std::to_string(op.number);
  const std::uint32_t node = op.certificate.node != 0 ? op.certificate.node : op.node;
  const bool by_any_node = op.is_read() || op.function == Function::kWatch;
  if (by_any_node && node != 0) text += " on node " + std::to_string(node);
  if (op.port != Port::kNative) {
    constexpr const char* kPorts[] = {"", "HTTP port", "etcd port", "etcd JSON API"};
    text += std::string(" through the ") + kPorts[static_cast<std::size_t>(op.port)] + " of node " +
            std::to_string(op.node);
  }
  return text;
}

std::string Describe(const History& history, const Operation& op) {
  std::string text = Called(history, op);
  if (op.value != kNil && !op.is_read()) text += " of " + history.values.Show(op.value);
  // Jepsen's may have names.
  text += " by client " + (history.format == Format::kEvents && op.client < 0
                               ? history.values.Show(static_cast<Value>(-op.client))
                               : std::to_string(op.client));
  if (op.ok() && op.has_result) text += " returned " + history.values.Show(op.result);
  if (op.ok() && !op.has_result) text += " succeeded";
  if (op.compared_unequal) text += " failed its comparison";
  return text;
}

std::string Duration(Time microseconds) {
  char text[40];
  if (microseconds < 1'000) {
    std::snprintf(text, sizeof text, "%lld µs", static_cast<long long>(microseconds));
  } else if (microseconds < 999'500) {  // more would be rounded to 1e+03
    std::snprintf(text, sizeof text, "%.3g ms", static_cast<double>(microseconds) / 1e3);
  } else {
    std::snprintf(text, sizeof text, "%.2f s", static_cast<double>(microseconds) / 1e6);
  }
  return text;
}

std::string PlainText(const ValueTable& values, Value value) {
  return values.kind(value) == ValueTable::Kind::kText ? std::string(values.text(value))
                                                       : values.Show(value);
}

double MillisecondsSince(std::chrono::steady_clock::time_point begun) {
  return std::chrono::duration<double, std::milli>(std::chrono::steady_clock::now() - begun)
      .count();
}

}  // namespace quorate::check
