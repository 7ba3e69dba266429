// Keeps key names and value lengths out of the replies to users who may write but not read. The
// results that sessions store stay complete, because they must be identical on all replicas.
#pragma once

#include <string>
#include <string_view>

#include "client/proto/wire.pb.h"
#include "storage/state/access/access_control.h"

namespace quorate::server {

// Whether Command.user may read every key that the command appends to.
bool MayReadAppendedKeys(const storage::AccessPolicy& access, const wire::Command& command);

// VALUE_TOO_LARGE without the length.
wire::Error ValueTooLargeWithoutLength();

// Takes an encoded WriteResult. If the user may not read the key at which a range delete resumes,
// replaces that key with `first`, the start of the range. The keys in between were just deleted.
std::string RedactResumeKey(const storage::AccessPolicy& access, std::string_view user,
                            const std::string& result, const std::string& first);

}  // namespace quorate::server
