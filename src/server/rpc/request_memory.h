// Decides which memory account pays for a request, and whether it has room.
#pragma once

#include <cstddef>

#include "src/memory/account.h"
#include "src/server/protocol/request.h"

namespace quorate::storage {
struct AccessPolicy;
}

namespace quorate::server {

// `access` is null unless access control is enforced. The client's accounts then have no user.
void ChargeToUser(const Client& client, const storage::AccessPolicy* access);
// Whether the client may take `bytes` more, outside the reserve. See memory::Account::Ask().
bool AskForRoom(const Client& client, std::size_t bytes);
// Whether the request is a keep-alive or administration, and the reserve has room for it.
bool MayUseReserve(const Request& request, const storage::AccessPolicy* access);
// Whether the request is admitted although the user's other connections have taken its share.
bool MayExceedUserShare(const Request& request);

// The memory of a request while it waits.
std::size_t RequestBytes(const Request& request);
// The same for all of the client's requests, except for held watches.
std::size_t PendingBytesOf(const Client& client);
memory::Charge ChargeFor(const Request& request);

}  // namespace quorate::server
