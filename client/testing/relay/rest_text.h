// Writes the messages of the HTTP API in the notation of traces. Credentials do not appear, because
// only the API's own headers, parameters and fields are shown with their values.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "client/testing/faults/notation.h"
#include "client/testing/relay/http_relay.h"

namespace quorate::testing::internal {

// The parameters that select no keys, the conditions and the idempotency key.
std::string ShowRestOptions(const std::multimap<std::string, std::string>& parameters,
                            const HttpMessage& request);
std::string ShowRestTransaction(std::string_view body, RequestFacts& facts);
std::string ShowRestObject(std::string_view body);

std::uint64_t IndexOf(const HttpResponse& response);
// For an error, or a body that is one JSON object.
Answer AnswerOfDocument(const HttpResponse& response);
// For the read of one key.
Answer AnswerOfValue(const HttpResponse& response, bool has_body);
// For whole lines of an event stream. The status is kNone unless they have changes or an error.
Answer AnswerOfEvents(std::string_view lines);

// Collects the response to a read of several keys.
class RestListing {
 public:
  explicit RestListing(std::uint64_t index) : index_(index) {}
  // Takes whole lines, and returns the answer so far.
  Answer Add(std::string_view lines);

 private:
  std::uint64_t index_;
  ShortList items_;
  std::string ending_;
  bool has_failed_ = false;
};

}  // namespace quorate::testing::internal
