#include "tools/common/credential_files.h"

#include <fstream>

#include "client/tls/pem_file.h"
#include "src/flags/kept_input.h"
#include "src/flags/text_file.h"
#include "src/format/input_limits.h"

namespace quorate::tools {
namespace {

// Leaves room for the spaces and the carriage return that may follow a password.
constexpr std::size_t kMaxSecretLineBytes = 4 * input_limits::kMaxSecretBytes;

Parsed<std::string> ReadSecret(const std::string& path) {
  std::ifstream file(path);
  std::string secret;
  for (char c = 0; secret.size() <= kMaxSecretLineBytes && file.get(c) && c != '\n';) secret += c;
  if (secret.size() <= kMaxSecretLineBytes) secret.erase(secret.find_last_not_of("\r ") + 1);
  if (secret.size() > input_limits::kMaxSecretBytes) {
    return tl::make_unexpected("the first line of " + path +
                               " is too long: a password is limited to " +
                               std::to_string(input_limits::kMaxSecretBytes) + " bytes");
  }
  if (const auto valid = ValidateNoZeroByte(secret); !valid) {
    return tl::make_unexpected(path + " " + valid.error());
  }
  if (secret.empty() || file.bad()) {
    return tl::make_unexpected(path + " cannot be read, or its first line is empty");
  }
  return secret;
}

}  // namespace

Argument AddSecretFileOption(Syntax command, const std::string& name, std::string& path,
                             std::string& secret, const std::string& description) {
  const auto load = [&secret](const std::string& file) {
    const Parsed<std::string> read = ReadSecret(file);
    secret = read.value_or("");
    return read ? std::string() : read.error();
  };
  return command.Option(name, path, description).Check(load, "FILE");
}

std::string KeepPemFile(const std::string& path) {
  return path.empty() || path == "-" ? path : KeepInput(path);  // Here, "-" is not stdin.
}

Validation<> ValidatePemInput(const std::string& path) {
  return tls::ValidatePemSize(KeepPemFile(path)).map_error([&](const std::string& reason) {
    return path + ": " + reason;
  });
}

}  // namespace quorate::tools
