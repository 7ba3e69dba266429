#include "tools/common/credential_files.h"

#include "client/tls/pem_file.h"
#include "client/types/connection_settings.h"
#include "src/flags/kept_input.h"

namespace quorate::tools {

Argument AddSecretFileOption(Syntax command, const std::string& name, std::string& path,
                             std::string& secret, const std::string& description) {
  const auto load = [&secret](const std::string& file) {
    const Parsed<std::string> read = internal::ReadSecretFile(file);
    secret = read.value_or("");
    return read ? std::string() : read.error();
  };
  return command.Option(name, path, description).Check(load, "FILE");
}

std::string KeepPemFile(const std::string& path) {
  return path.empty() || path == "-" ? path : KeepInput(path);  // Here, "-" is not stdin.
}

Validation<> ValidatePemInput(const std::string& path) {
  return tls::ValidatePemSize(KeepPemFile(path)).transform_error([&](const std::string& reason) {
    return path + ": " + reason;
  });
}

}  // namespace quorate::tools
