// Formats the changes of a watch as server-sent events, which browsers and curl read line by line.
#pragma once

#include <optional>
#include <string>

#include "quorate/watch.h"

namespace quorate::http_api {

// A page is sent as one `change` event for each change, and then one `complete` event.
std::string ChangeEvents(const ChangePage& page);
std::string CompleteEvent(const ChangePage& page);

// Reports that the stream is stuck at `position`. This is a `complete` event without an age, so
// readers need to know no further event type. Only a stream without a position gets a `trouble`
// event.
std::string TroubleEvent(const std::optional<Token>& position, const std::string& trouble);

// The last event of a stream that cannot continue.
std::string ErrorEvent(const Error& error);

}  // namespace quorate::http_api
