// Charges a page of changes to the memory budget. Its size is unknown until it arrives, and one
// revision may have many megabytes. Each part is therefore kept only if the account has room for
// it.
#pragma once

#include <cstddef>
#include <functional>

#include "quorate/result.h"
#include "src/etcd_api/watch/source.h"
#include "src/memory/account.h"

namespace quorate::etcd_api::watch {

// A page up to this size needs no room, so that a full pool does not stop small events.
inline constexpr std::size_t kSmallPageBytes = 32 << 10;

// The code is kOverloaded, and Error::want is `bytes`.
Error NoMemoryError(std::size_t bytes);

using ChargedPageCallback = std::function<void(Result<ChangePage>, memory::Charge)>;

// Like Source::NextPage(). If `reserved` cannot grow with the page, it cancels the request and
// fails with NoMemoryError(). `done` receives the charge together with the page.
void ReadChargedPage(Source& source, PageRequest request, memory::Charge reserved,
                     ChargedPageCallback done);

}  // namespace quorate::etcd_api::watch
