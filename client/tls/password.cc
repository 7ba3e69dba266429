#include "client/tls/password.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <new>
#include <system_error>

#include "client/common/portability.h"
#include "client/tls/openssl_use.h"

namespace quorate::tls {
namespace {

// The scrypt parameters. Changing them invalidates all stored hashes.
constexpr std::uint64_t kCost = 1 << 14;
constexpr std::uint64_t kBlock = 8;
constexpr std::uint64_t kParallel = 1;
constexpr std::uint64_t kMaxMemory = 64 << 20;
constexpr std::size_t kHashBytes = 32;

unsigned char* Raw(std::string& bytes) {
  return reinterpret_cast<unsigned char*>(bytes.data());
}

}  // namespace

// OpenSSL's generator is avoided because its first use allocates megabytes, which a node without
// TLS otherwise never needs.
std::string RandomBytes(std::size_t count) {
  using portability::kMaxEntropyBytes;
  std::string bytes(count, '\0');
  for (std::size_t at = 0; at < count; at += kMaxEntropyBytes) {
    if (portability::GetEntropy(&bytes[at], std::min(count - at, kMaxEntropyBytes)) != 0) {
      throw std::system_error(errno, std::generic_category(), "cannot generate random bytes");
    }
  }
  return bytes;
}

std::string GeneratePassword() {
  // 32 divides 256, so every character is equally likely.
  static constexpr std::string_view kLetters = "abcdefghijkmnpqrstuvwxyz23456789";
  static_assert(kLetters.size() == 32);
  std::string password = RandomBytes(32);
  for (char& letter : password) letter = kLetters[static_cast<unsigned char>(letter) % 32];
  return password;
}

std::string HashPassword(std::string_view password, std::string_view salt) {
  const OpenSslUse openssl;
  if (!openssl) return {};
  std::string hash(kHashBytes, '\0');
  const int done = EVP_PBE_scrypt(password.data(), password.size(),
                                  reinterpret_cast<const unsigned char*>(salt.data()), salt.size(),
                                  kCost, kBlock, kParallel, kMaxMemory, Raw(hash), hash.size());
  return done == 1 ? hash : std::string();
}

std::string Hmac(std::string_view key, std::string_view message) {
  std::string mac(kHashBytes, '\0');
  if (HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
           reinterpret_cast<const unsigned char*>(message.data()), message.size(), Raw(mac),
           nullptr) == nullptr) {
    throw std::bad_alloc();
  }
  return mac;
}

bool ConstantTimeEquals(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

}  // namespace quorate::tls
