// The Idempotency-Key header.
#pragma once

#include "src/gateway/message/message.h"

namespace quorate::http_api {

struct Exchange;

// True for a write to /v1/ that has the header. A keep-alive ignores it, and is always executed.
bool IsKeyedWrite(const HttpRequest& request);

// Calls the handler of a keyed write, with the key if the cluster supports keys.
void ServeKeyedWrite(void (*handler)(const Exchange&), const Exchange& exchange);

// Takes any reply to a keyed write. If the port itself has rejected the write, this adds to the
// error that an earlier attempt may have been applied. The status and the headers do not change.
HttpReply IncludeEarlierAttempts(HttpReply reply);

}  // namespace quorate::http_api
