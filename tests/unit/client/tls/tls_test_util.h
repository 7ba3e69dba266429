// Certificates and connected sockets for the tests of TLS streams.
#pragma once

#include <stdlib.h>

#include <boost/asio/io_context.hpp>
#include <filesystem>
#include <string>

#include "client/tls/stream.h"
#include "gtest/gtest.h"
#include "tools/auth/certificate_authority.h"

namespace quorate::tls::tls_test {

using boost::system::error_code;
using tools::CertificateAuthority;
using Tcp = boost::asio::ip::tcp;

inline constexpr std::chrono::hours kDay{24};
inline const std::string kHello = "hello";

// Of one cluster each: certificates as `quorate certs create` makes them.
class Certificates {
 public:
  explicit Certificates(const std::string& cluster) : cluster_(cluster) {
    std::string name = (std::filesystem::temp_directory_path() / "tls-XXXXXX").string();
    directory_ = ::mkdtemp(name.data());
    bool made = false;
    authority_ = std::make_unique<CertificateAuthority>(
        *CertificateAuthority::OpenOrCreate(directory_, cluster, made));
    EXPECT_TRUE(made);
  }
  ~Certificates() { std::filesystem::remove_all(directory_); }

  Files Member(std::uint64_t id, std::chrono::hours valid = kDay) const {
    return Issue({.cluster = cluster_, .member = id}, {"127.0.0.1", "db.example"}, valid);
  }
  Files Client() const { return Issue({.cluster = cluster_, .client = "app"}, {}, kDay); }
  Files Nobody() const { return {.ca = directory_ + "/authority.crt"}; }
  // Issued by this authority in the name of another cluster.
  Files MemberOf(const std::string& cluster) const {
    return Issue({.cluster = cluster, .member = 1}, {}, kDay);
  }
  void Revoke(const Files& files) const {
    EXPECT_EQ(authority_->Revoke({std::filesystem::path(files.certificate).stem()}), "");
  }
  const std::string& directory() const { return directory_; }

 private:
  Files Issue(const Identity& role, const std::vector<std::string>& hosts,
              std::chrono::hours valid) const {
    const std::string name = "certificate" + std::to_string(next_++);
    EXPECT_TRUE(authority_->Issue(name, role, hosts, valid));
    const std::string path = directory_ + "/" + name;
    return {
        .ca = directory_ + "/authority.crt", .certificate = path + ".crt", .key = path + ".key"};
  }

  const std::string cluster_;
  std::string directory_;
  std::unique_ptr<CertificateAuthority> authority_;
  mutable int next_ = 0;
};

inline std::shared_ptr<const Credentials> Load(const Files& files) {
  const auto loaded = Credentials::Load(files);
  EXPECT_TRUE(loaded) << loaded.error();
  return *loaded;
}

// Two ends of a connection on this machine.
struct Sockets {
  explicit Sockets(boost::asio::io_context& io) : dialled(io), accepted(io) {
    Tcp::acceptor acceptor(io, {boost::asio::ip::address_v4::loopback(), 0});
    dialled.connect(acceptor.local_endpoint());
    acceptor.accept(accepted);
  }
  Tcp::socket dialled;
  Tcp::socket accepted;
};

// Each loop ends when its work is done.
inline constexpr std::chrono::minutes kHangLimit{2};

}  // namespace quorate::tls::tls_test
