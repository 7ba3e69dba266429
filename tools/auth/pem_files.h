// Reads and writes the PEM files of a certificate authority. Errors are messages that name the
// file.
#pragma once

#include <openssl/x509.h>

#include <cstdio>
#include <functional>
#include <memory>
#include <string>

#include "client/common/quantity.h"

namespace quorate::tools {

struct ClosePemFile {
  void operator()(std::FILE* file) const { std::fclose(file); }
};
using PemFile = std::unique_ptr<std::FILE, ClosePemFile>;

using PemEntries = STACK_OF(X509_INFO);  // the contents of a PEM file
struct FreePemEntries {
  void operator()(PemEntries* entries) const { sk_X509_INFO_pop_free(entries, X509_INFO_free); }
};
using OwnedPemEntries = std::unique_ptr<PemEntries, FreePemEntries>;

std::string DescribeErrno(const std::string& path);

Parsed<PemFile> OpenPemFile(const std::string& path);
Parsed<OwnedPemEntries> ReadPemEntries(const std::string& path);
bool FileHasText(const std::string& path, const std::string& text);

std::string CertificatesAsPem(const PemEntries& entries);
// Writes the certificates, then the CRLs.
bool WritePemEntries(std::FILE* file, const PemEntries& entries);
// Writes a temporary file and renames it, so the file appears atomically. Returns an error message,
// or an empty string on success.
std::string WritePrivateFile(const std::string& path, const std::function<bool(std::FILE*)>& write);

}  // namespace quorate::tools
