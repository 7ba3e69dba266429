// One quorated process of a test cluster. Failures throw std::runtime_error.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <vector>

#include "client/common/scratch_directory.h"

namespace quorate::testing::internal {

// Returns the path of quorated. ClusterOptions::quorated describes the search.
std::string FindServerProgram(const std::string& option, const std::string& default_program);

// A free loopback port. The socket is bound but does not listen, so the kernel assigns the port to
// no other process, while a server that sets SO_REUSEADDR can listen on it.
class ReservedPort {
 public:
  // Port 0 means any. Throws std::system_error if another process listens on the port.
  explicit ReservedPort(std::uint16_t port);
  ReservedPort() : ReservedPort(0) {}
  ~ReservedPort();
  ReservedPort(const ReservedPort&) = delete;
  ReservedPort& operator=(const ReservedPort&) = delete;

  const std::string& address() const { return address_; }

 private:
  int socket_;
  std::string address_;
};

class NodeProcess {
 public:
  NodeProcess(std::uint64_t id, const ScratchDirectory& directory);
  ~NodeProcess() { Kill(); }
  NodeProcess(const NodeProcess&) = delete;
  NodeProcess& operator=(const NodeProcess&) = delete;

  std::uint64_t id() const { return id_; }
  const std::string& endpoint() const { return client_port_.address(); }
  const std::string& peer_address() const { return peer_port_.address(); }
  const std::string& http_address() const { return http_port_.address(); }

  // `command` is the program, followed by the flags that all nodes share. `variables` are
  // NAME=VALUE.
  void Start(std::vector<std::string> command, const std::vector<std::string>& variables);
  void Kill();
  bool Running();
  std::string Log() const;

 private:
  const std::uint64_t id_;
  const std::string data_dir_;
  const std::string log_file_;
  const pid_t group_;
  const ReservedPort client_port_;
  const ReservedPort peer_port_;
  const ReservedPort http_port_;
  pid_t pid_ = 0;  // 0 while the node is not running
};

}  // namespace quorate::testing::internal
