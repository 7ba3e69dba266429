#include "client/testing/process/node_process.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <fstream>
#include <sstream>
#include <stdexcept>
#include <string_view>
#include <utility>

#include "client/common/portability.h"

namespace quorate::testing::internal {
namespace {

std::string Variable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

bool IsProgram(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_regular_file(path, ignored) && ::access(path.c_str(), X_OK) == 0;
}

// Returns an absolute path, or an empty string. Like a shell, it looks for a bare name in PATH.
std::string Locate(const std::string& name) {
  if (name.find('/') != std::string::npos) {
    return IsProgram(name) ? std::filesystem::absolute(name).string() : "";
  }
  std::istringstream directories(Variable("PATH"));
  for (std::string directory; std::getline(directories, directory, ':');) {
    const std::filesystem::path path = std::filesystem::path(directory) / name;
    if (IsProgram(path)) return std::filesystem::absolute(path);
  }
  return {};
}

std::string LocateChosen(const std::string& name, const std::string& source) {
  std::string path = Locate(name);
  if (!path.empty()) return path;
  throw std::runtime_error(source + " is '" + name +
                           "', which is not an executable file. Set it to the path of quorated");
}

// Omits the variables of a real node. The sizes keep a node small. They are variables so that
// ClusterOptions::flags can override them.
std::vector<std::string> NodeEnvironment() {
  std::vector<std::string> variables = {"QUORATE_SEGMENT_BYTES=4MiB", "QUORATE_CACHE_BYTES=16MiB",
                                        "QUORATE_MEMTABLE_BYTES=8MiB", "QUORATE_MIN_FREE_BYTES=0"};
  for (char** variable = portability::Environment(); *variable != nullptr; ++variable) {
    if (!std::string_view(*variable).starts_with("QUORATE")) variables.emplace_back(*variable);
  }
  return variables;
}

}  // namespace

std::string FindServerProgram(const std::string& option, const std::string& default_program) {
  if (!option.empty()) return LocateChosen(option, "ClusterOptions::quorated");
  const std::string variable = Variable("QUORATED_BINARY");
  if (!variable.empty()) return LocateChosen(variable, "QUORATED_BINARY");
  if (IsProgram(default_program)) return default_program;
  std::string path = Locate("quorated");
  if (!path.empty()) return path;
  throw std::runtime_error("cannot find quorated " +
                           (default_program.empty() ? "" : "at " + default_program + " or ") +
                           "in PATH. Install the quorate-server package, or set QUORATED_BINARY "
                           "or ClusterOptions::quorated to the path of the program");
}

ReservedPort::ReservedPort(std::uint16_t port) : socket_(portability::OpenSocket(AF_INET)) {
  const int on = 1;
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(port);
  socklen_t size = sizeof(address);
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  if (socket_ < 0 || ::setsockopt(socket_, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) != 0 ||
      ::bind(socket_, generic, size) != 0 || ::getsockname(socket_, generic, &size) != 0) {
    const int error = errno;
    if (socket_ >= 0) ::close(socket_);
    throw std::system_error(error, std::generic_category(),
                            "cannot listen on 127.0.0.1:" + std::to_string(port));
  }
  address_ = "127.0.0.1:" + std::to_string(ntohs(address.sin_port));
}

ReservedPort::~ReservedPort() {
  ::close(socket_);
}

NodeProcess::NodeProcess(std::uint64_t id, const ScratchDirectory& directory)
    : id_(id),
      data_dir_(directory.path() + "/node" + std::to_string(id)),
      log_file_(data_dir_ + ".log"),
      group_(directory.process_group()) {}

void NodeProcess::Start(std::vector<std::string> command,
                        const std::vector<std::string>& variables) {
  std::vector<std::string> environment = NodeEnvironment();
  environment.insert(environment.end(), variables.begin(), variables.end());
  command.insert(command.end(), {"--id", std::to_string(id_), "--data-dir", data_dir_,
                                 "--client-addr", endpoint(), "--http-addr", http_address()});
  const auto pid = SpawnProcess(
      {.arguments = command, .environment = environment, .output = log_file_, .group = group_});
  if (!pid) throw std::system_error(pid.error(), "cannot start " + command[0]);
  pid_ = *pid;
}

void NodeProcess::Kill() {
  if (!Running()) return;
  ::kill(pid_, SIGKILL);
  ReapProcess(std::exchange(pid_, 0));
}

bool NodeProcess::Running() {
  if (pid_ != 0 && ::waitpid(pid_, nullptr, WNOHANG) != 0) pid_ = 0;
  return pid_ != 0;
}

std::string NodeProcess::Log() const {
  std::ostringstream text;
  text << std::ifstream(log_file_).rdbuf();
  return text.str();
}

}  // namespace quorate::testing::internal
