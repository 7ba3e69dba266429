// Names a call in metrics, logs and traces.
#pragma once

#include <string_view>

namespace quorate::etcd_api {

struct CallSubject {
  std::string_view operation{};  // the nearest native one; empty for watches and administration
  std::string_view key{};        // points into the request
};

CallSubject SubjectOfCall(std::string_view method, std::string_view request);

}  // namespace quorate::etcd_api
