#include "src/server/net/own_socket.h"

#include <sys/socket.h>

#include <boost/asio/ip/tcp.hpp>
#include <fstream>
#include <string>

namespace quorate::server {
namespace {

// All open file descriptors are below this number.
int DescriptorTableSize() {
  std::ifstream status("/proc/self/status");
  for (std::string word; status >> word;) {
    if (int size = 0; word == "FDSize:" && status >> size) return size;
  }
  return 1024;
}

bool HasEndpoints(int descriptor, const boost::asio::ip::tcp::endpoint& local,
                  const boost::asio::ip::tcp::endpoint& remote) {
  boost::asio::ip::tcp::endpoint found;
  auto size = static_cast<socklen_t>(found.capacity());
  return ::getsockname(descriptor, found.data(), &size) == 0 && size == local.size() &&
         found == local && ::getpeername(descriptor, found.data(), &size) == 0 && found == remote;
}

}  // namespace

bool IsFromThisProcess(const tls::Stream::Socket& accepted) {
  boost::system::error_code error;
  const auto server = accepted.local_endpoint(error);
  const auto client = accepted.remote_endpoint(error);
  if (error || (!client.address().is_loopback() && client.address() != server.address())) {
    return false;
  }
  for (int descriptor = 0, end = DescriptorTableSize(); descriptor < end; ++descriptor) {
    if (HasEndpoints(descriptor, client, server)) return true;
  }
  return false;
}

}  // namespace quorate::server
