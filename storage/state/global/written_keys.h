// This folder holds the global prefixes, whose keys are written only after a notice. The rules and
// their proof are in docs/internals/consistency-proofs.md. Reading order:
//
//   written_keys.h    this file: the keys that a command may write
//   global_state.h    the replicated settings and notices, and the commands that change them
//   notice_board.h    their published form, which decides whether a read is local
//   locality.h        the results of that decision
#pragma once

#include <string_view>
#include <vector>

#include "base/key_set.h"
#include "client/proto/wire.pb.h"

namespace quorate::storage {

using Spans = std::vector<KeySet::Span>;

KeySet::Span SpanOfKey(std::string_view key);

// The keys and ranges that the command names for writing, in any branch. A change of permissions,
// of history or of the global settings affects every key. Commands that name no key delete only
// records with a TTL, a lease or a session.
Spans WrittenSpans(const wire::Command& command);

// The written spans that overlap `global`. The command needs a notice unless there are none.
Spans SpansToAnnounce(const wire::Command& command, const KeySet& global);

}  // namespace quorate::storage
