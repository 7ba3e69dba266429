// tools/kv: the commands that read and write keys. Reading order:
//
//   get.cc, scan.cc, watch.cc   reads (explain.h: how a read was served)
//   writes.cc                   one command for each write operation (delete_range.h: ranges)
//   txn.cc                      transactions (transaction_text.h, range_text.h: their syntax)
//   history.cc, lease.cc        earlier versions of keys, and leases
//   lock.cc, elect.cc           run a program under a lock (lock_holder.h, supervisor.h)
//
// What the commands that write share.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "tools/common/command.h"
#include "tools/common/output.h"

namespace quorate::tools {

// Everything on stdin, as it is, up to one byte more than `most`: enough to know that it is too
// large. Nothing: it cannot be read, and that is said.
std::optional<std::string> ReadStdin(std::size_t most);

// Nobody can say whether a write that was under way when Ctrl-C came has been applied.
void ExplainInterruptedWrite(Interrupt& interrupt);

// Declares an argument or flag whose value is a lease id.
Argument AddLeaseOption(Syntax command, const std::string& name, std::uint64_t& id,
                        const std::string& description);

void AddIdempotencyKeyOption(Syntax command, std::string& key);

Json KeyJson(const std::string& key);

// Reports how a write went; `json` has what is to be said besides.
ExitCode FinishWrite(const Settings& settings, Json json, const Result<WriteReply>& reply);

}  // namespace quorate::tools
