// quorate session list: all sessions, or the holder and the waiters of one lock.
#pragma once

#include "tools/common/command.h"

namespace quorate::tools {

Command AddSessionList(Syntax session);

}  // namespace quorate::tools
