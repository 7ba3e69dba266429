// Describes the requests and replies of the native protocol to the injector.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "client/proto/frame.h"
#include "client/proto/wire.pb.h"
#include "client/testing/faults/calls.h"

namespace quorate::testing::internal {

WriteCall DescribeCommand(const wire::Command& command, std::string client);
// True if the library may have sent the command to release a lock that shares a session.
bool HasFormOfRelease(const wire::Command& command);
WriteOutcome DescribeWriteReply(const wire::Command& command, const wire::ReplyHeader& header,
                                std::string_view body);

// A read of one or more single keys.
CallText TextOfKeys(std::string client, std::string operation,
                    const std::vector<std::string>& keys);
// Adds the level to `read`. With `all_are_weak`, a strong read counts as an eventual one.
void DescribeLevel(const wire::Freshness& level, bool all_are_weak, ReadCall& read);

// True for the keys of a lock's queue.
bool IsLockInternal(std::string_view key);

}  // namespace quorate::testing::internal
