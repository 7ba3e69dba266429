#include "src/gateway/reads/node_reader.h"

#include "client/net/status_codec.h"

namespace quorate::gateway {

void SetCertificate(const wire::Certificate& certificate, std::uint64_t cluster_id,
                    ReadReply& reply) {
  reply.certificate = internal::DecodeCertificate(certificate);
  reply.token.cluster_id = cluster_id;
  reply.token = reply.position();
}

void SetStatus(const wire::HistoryStatus& status, HistoryPage& page) {
  page.status = internal::DecodeHistoryStatus(status);
}

}  // namespace quorate::gateway
