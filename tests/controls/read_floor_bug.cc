// The HTTP and etcd ports keep eventual reads from going back behind any read of the HTTP port. A
// node that lagged and is then cut off can no longer serve them.
#include <algorithm>
#include <atomic>
#include <cstdint>
#include <string>
#include <utility>

#include "tests/controls/linked_bugs.h"

namespace quorate {
namespace {

bool shares_read_floor = false;
std::atomic<std::uint64_t> read_floor = 0;

}  // namespace

void InjectSharedReadFloor() {
  shares_read_floor = true;
}

HttpReplyCallback RaiseReadFloor(const HttpRequest& request, HttpReplyCallback respond) {
  if (!shares_read_floor || request.method != "GET") return respond;
  return [respond = std::move(respond)](HttpReply reply) {
    for (const auto& [name, value] : reply.headers) {
      if (name == "Quorate-Applied-Index")
        read_floor = std::max<std::uint64_t>(read_floor, std::stoull(value));
    }
    respond(std::move(reply));
  };
}

void ApplyReadFloor(Level& level) {
  const bool eventual = !level.max_age && !level.token && !level.as_of;
  if (eventual && read_floor != 0) level.token = Token{.index = read_floor};
}

}  // namespace quorate
