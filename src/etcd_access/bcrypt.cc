#include "src/etcd_access/bcrypt.h"

#include <crypt.h>

#include <array>
#include <charconv>
#include <memory>

#include "client/tls/password.h"

namespace quorate::etcd_access {
namespace {

constexpr int kMinCost = 4;
constexpr int kDefaultCost = 10;
constexpr std::size_t kHashBytes = 60;
constexpr std::size_t kCostAt = 4;
constexpr std::size_t kSaltAt = 7;
constexpr std::string_view kAlphabet =
    "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

// libcrypt would ignore everything after a zero byte.
std::string Crypt(const std::string& password, const char* setting) {
  if (setting == nullptr || password.find('\0') != std::string::npos) return {};
  const auto scratch = std::make_unique<crypt_data>();
  const char* const hash = crypt_rn(password.c_str(), setting, scratch.get(), sizeof(crypt_data));
  return hash == nullptr ? "" : hash;
}

// Returns 0 for a malformed hash.
int CostOf(std::string_view hash) {
  const bool known =
      hash.starts_with("$2a$") || hash.starts_with("$2b$") || hash.starts_with("$2y$");
  if (!known || hash.size() != kHashBytes || hash[kSaltAt - 1] != '$' ||
      hash.find_first_not_of(kAlphabet, kSaltAt) != std::string_view::npos) {
    return 0;
  }
  int cost = 0;
  const char* const end = &hash[kSaltAt - 1];
  return std::from_chars(&hash[kCostAt], end, cost).ptr == end ? cost : 0;
}

}  // namespace

Validation<> ValidateBcryptHash(std::string_view hash) {
  const int cost = CostOf(hash);
  if (cost < kMinCost) return std::unexpected("the password hash is not a bcrypt hash");
  if (cost <= kMaxBcryptCost) return {};
  return std::unexpected("the password hash has the bcrypt cost " + std::to_string(cost) +
                         ", but the limit is " + std::to_string(kMaxBcryptCost));
}

std::string BcryptHash(const std::string& password) {
  std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> setting{};
  return Crypt(password, crypt_gensalt_rn("$2a$", kDefaultCost, nullptr, 0, setting.data(),
                                          CRYPT_GENSALT_OUTPUT_SIZE));
}

bool MatchesBcryptHash(const std::string& password, const std::string& hash) {
  return ValidateBcryptHash(hash) && tls::ConstantTimeEquals(Crypt(password, hash.c_str()), hash);
}

}  // namespace quorate::etcd_access
