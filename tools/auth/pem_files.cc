#include "tools/auth/pem_files.h"

#include <fcntl.h>
#include <openssl/pem.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <vector>

#include "tools/common/credential_files.h"
#include "tools/common/output.h"
#include "tools/common/replaced_file.h"

namespace quorate::tools {
namespace {

template <typename Part, typename Write>
std::string PartsAsPem(const std::vector<Part>& parts, Write write) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> out(BIO_new(BIO_s_mem()), &BIO_free);
  for (const Part& part : parts) write(out.get(), part.get());
  char* data = nullptr;
  const long size = BIO_get_mem_data(out.get(), &data);
  return size > 0 ? std::string(data, static_cast<std::size_t>(size)) : std::string();
}

}  // namespace

std::string DescribeErrno(const std::string& path) {
  return path + ": " + std::strerror(errno);
}

Parsed<PemFile> OpenPemFile(const std::string& path) {
  if (const auto valid = ValidatePemInput(path); !valid) return std::unexpected(valid.error());
  PemFile file(std::fopen(KeepPemFile(path).c_str(), "re"));
  if (!file) return std::unexpected(DescribeErrno(path));
  return file;
}

Parsed<tls::CertificateFile> ReadCertificates(const std::string& path) {
  return tls::ReadCertificateFile(KeepPemFile(path))
      .transform_error([&path](const std::string& reason) { return path + ": " + reason; });
}

void PrintUnusableParts(const std::string& path, const tls::CertificateFile& file) {
  for (const auto& part : file.unusable) PrintError(path + ": " + part.reason);
}

std::string CertificatesAsPem(const tls::CertificateFile& file) {
  return PartsAsPem(file.certificates, PEM_write_bio_X509);
}

std::string AllPartsAsPem(const tls::CertificateFile& file) {
  std::string text = CertificatesAsPem(file) + PartsAsPem(file.lists, PEM_write_bio_X509_CRL);
  for (const auto& part : file.unusable) {
    text.append(part.bytes).append(part.bytes.ends_with('\n') ? "" : "\n");
  }
  return text;
}

bool FileHasText(const std::string& path, const std::string& text) {
  std::error_code ignored;
  if (std::filesystem::file_size(path, ignored) != text.size()) return false;
  std::string found(text.size(), '\0');
  std::ifstream(path).read(found.data(), std::ssize(found));
  return found == text;
}

std::string WritePrivateFile(const std::string& path,
                             const std::function<bool(std::FILE*)>& write) {
  const auto target = FindFileToReplace(path);
  if (!target) return target.error();
  const std::string temporary = *target + ".tmp";
  ::unlink(temporary.c_str());
  const int descriptor = ::open(temporary.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (descriptor < 0) return DescribeErrno(temporary);
  InheritPermissions(*target, temporary);
  PemFile file(::fdopen(descriptor, "w"));
  const bool written =
      write(file.get()) && std::fflush(file.get()) == 0 && ::fsync(descriptor) == 0;
  if (written && ::rename(temporary.c_str(), target->c_str()) == 0) return "";
  std::string error = DescribeErrno(path);
  ::unlink(temporary.c_str());
  return error;
}

std::string WritePrivateFile(const std::string& path, const std::string& text) {
  return WritePrivateFile(path, [&text](std::FILE* out) {
    return std::fwrite(text.data(), 1, text.size(), out) == text.size();
  });
}

}  // namespace quorate::tools
