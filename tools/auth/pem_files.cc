#include "tools/auth/pem_files.h"

#include <fcntl.h>
#include <openssl/pem.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>

#include "tools/common/credential_files.h"
#include "tools/common/replaced_file.h"

namespace quorate::tools {

std::string DescribeErrno(const std::string& path) {
  return path + ": " + std::strerror(errno);
}

Parsed<PemFile> OpenPemFile(const std::string& path) {
  if (const auto valid = ValidatePemInput(path); !valid) return tl::make_unexpected(valid.error());
  PemFile file(std::fopen(KeepPemFile(path).c_str(), "re"));
  if (!file) return tl::make_unexpected(DescribeErrno(path));
  return file;
}

Parsed<OwnedPemEntries> ReadPemEntries(const std::string& path) {
  const Parsed<PemFile> file = OpenPemFile(path);
  if (!file) return tl::make_unexpected(file.error());
  OwnedPemEntries entries(PEM_X509_INFO_read(file->get(), nullptr, nullptr, nullptr));
  if (!entries) return tl::make_unexpected(path + " is not PEM");
  return entries;
}

std::string CertificatesAsPem(const PemEntries& entries) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> out(BIO_new(BIO_s_mem()), &BIO_free);
  for (int i = 0; i < sk_X509_INFO_num(&entries); ++i) {
    if (const X509* certificate = sk_X509_INFO_value(&entries, i)->x509)
      PEM_write_bio_X509(out.get(), certificate);
  }
  char* data = nullptr;
  const long size = BIO_get_mem_data(out.get(), &data);
  return {data, static_cast<std::size_t>(size)};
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

bool WritePemEntries(std::FILE* file, const PemEntries& entries) {
  bool ok = std::fputs(CertificatesAsPem(entries).c_str(), file) >= 0;
  for (int i = 0; i < sk_X509_INFO_num(&entries); ++i) {
    if (const X509_CRL* list = sk_X509_INFO_value(&entries, i)->crl)
      ok = ok && PEM_write_X509_CRL(file, list) == 1;
  }
  return ok;
}

}  // namespace quorate::tools
