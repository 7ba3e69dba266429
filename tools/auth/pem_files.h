// Reads and writes the PEM files of a certificate authority. Errors are messages that name the
// file.
#pragma once

#include <cstdio>
#include <functional>
#include <memory>
#include <string>

#include "client/common/quantity.h"
#include "client/tls/certificate_file.h"

namespace quorate::tools {

struct ClosePemFile {
  void operator()(std::FILE* file) const { std::fclose(file); }
};
using PemFile = std::unique_ptr<std::FILE, ClosePemFile>;

std::string DescribeErrno(const std::string& path);

Parsed<PemFile> OpenPemFile(const std::string& path);
Parsed<tls::CertificateFile> ReadCertificates(const std::string& path);
// Prints an error for each unusable part of the file.
void PrintUnusableParts(const std::string& path, const tls::CertificateFile& file);
bool FileHasText(const std::string& path, const std::string& text);

std::string CertificatesAsPem(const tls::CertificateFile& file);
// The certificates, then the CRLs, and then the unusable parts as they were.
std::string AllPartsAsPem(const tls::CertificateFile& file);
// Writes a temporary file and renames it, so the file appears atomically. Returns an error message,
// or an empty string on success.
std::string WritePrivateFile(const std::string& path, const std::function<bool(std::FILE*)>& write);
std::string WritePrivateFile(const std::string& path, const std::string& text);

}  // namespace quorate::tools
