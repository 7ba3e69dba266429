// Explains why a TLS connection has failed. `reason` is the reason code of an error of libssl.
#pragma once

#include <string>

namespace quorate::tls {

bool IsAboutCertificate(int reason);
std::string DescribeSslReason(int reason);

}  // namespace quorate::tls
