// Makes calls part of the caller's OpenTelemetry trace. Nodes started with --otlp-endpoint export
// their own spans. The client passes the span of each call to the program, which would export it
// with its other spans. This example prints it.
//
//   example_spans [HOST:PORT,...] [TRACEPARENT]
#include <iostream>

#include "errors.h"
#include "options.h"
#include "quorate/client.h"

namespace {

std::int64_t Nanoseconds(std::chrono::system_clock::time_point at) {
  return std::chrono::nanoseconds(at.time_since_epoch()).count();
}

void Export(const quorate::CallSpan& span) {
  std::cout << span.name << " trace " << span.trace_id << " span " << span.span_id << " parent "
            << span.parent_id << " start " << Nanoseconds(span.start) << " end "
            << Nanoseconds(span.end) << " attempts " << span.call.attempts << " error "
            << (span.call.error != nullptr ? ToString(span.call.error->code) : "none") << '\n';
  for (const auto& refusal : span.refusals) {
    std::cout << "  node " << refusal.node << " rejected the request: " << refusal.code << '\n';
  }
}

}  // namespace

int main(int argc, char** argv) {
  quorate::Options options = examples::OptionsFor(argc, argv);
  options.observer.on_span = Export;
  quorate::Client client(options);
  // With an OpenTelemetry SDK, this comes from the current span.
  const std::string traceparent =
      argc > 2 ? argv[2] : "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
  const auto put = client.Put("examples/traced", "yes", {.traceparent = traceparent});
  const auto got = client.Get("examples/traced", {.traceparent = traceparent});
  if (!put) return examples::GiveUp(put.error());
  return got ? 0 : examples::GiveUp(got.error());
}
