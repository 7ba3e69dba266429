// Finds memory for a reply that the node renders itself, such as the metrics or a console page.
#pragma once

#include <boost/asio/io_context.hpp>
#include <functional>

#include "src/gateway/message/load.h"
#include "src/gateway/message/message.h"

namespace quorate::gateway {

// Is called on the port's thread, and calls its argument once, from any thread.
using RenderDocument = std::function<void(HttpReplyCallback)>;

// Calls `respond` on the thread that runs `loop`. A document that does not fit is discarded, and
// rendered again once its memory is reserved. The reply is 503 if that takes too long.
// With `load`, the document may use the reserve, and a rejection is counted.
void SendDocument(boost::asio::io_context& loop, const HttpRequest& request, RenderDocument render,
                  HttpReplyCallback respond, HttpLoad* load = nullptr);

}  // namespace quorate::gateway
