// The array "client_certificates" of the history document.
#pragma once

#include <span>
#include <string>

#include "raft/types.h"

namespace quorate::server {

class TransportSecurity;

std::string DescribeClientCertificates(std::span<const TransportSecurity* const> securities,
                                       raft::Time now);

}  // namespace quorate::server
