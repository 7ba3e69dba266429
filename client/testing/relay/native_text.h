// Writes the messages of the native protocol in the notation of traces. Only the fields that are
// named here appear, so credentials and the tokens of sessions do not.
#pragma once

#include <string>
#include <string_view>

#include "client/proto/frame.h"
#include "client/proto/wire.pb.h"
#include "client/testing/faults/calls.h"

namespace quorate::testing::internal {

template <typename Message>
Message Decode(std::string_view bytes) {
  Message message;
  static_cast<void>(message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())));
  return message;
}

// Sets the detail and the facts.
void ShowCommand(const wire::Command& command, CallText& text);
CallText TextOfScan(std::string client, const wire::ScanRequest& scan);
CallText TextOfWatch(std::string client, const wire::WatchRequest& watch);

Answer::Status StatusOfError(wire::Code code);
Answer AnswerOfError(const wire::Error& error);
Answer AnswerOfWrite(const wire::Command& command, const wire::ReplyHeader& header,
                     const wire::WriteResult& result, bool succeeded);
Answer AnswerOfRead(wire::FrameType type, const wire::ReplyHeader& header, std::string_view body);
Answer AnswerOfWatch(const wire::WatchPage& page);

}  // namespace quorate::testing::internal
