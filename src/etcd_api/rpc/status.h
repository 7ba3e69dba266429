// gRPC status codes, and the error texts that etcd's clients compare.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace quorate {
struct Error;
}

namespace quorate::etcd_api {

enum class Code : std::uint8_t {
  kOk = 0,
  kCancelled = 1,
  kUnknown = 2,
  kInvalidArgument = 3,
  kDeadlineExceeded = 4,
  kNotFound = 5,
  kAlreadyExists = 6,
  kPermissionDenied = 7,
  kResourceExhausted = 8,
  kFailedPrecondition = 9,
  kAborted = 10,
  kOutOfRange = 11,
  kUnimplemented = 12,
  kInternal = 13,
  kUnavailable = 14,
  kDataLoss = 15,
  kUnauthenticated = 16,
};

// "OK", "UNAVAILABLE", ...
std::string_view ToString(Code code);

struct Status {
  Code code = Code::kOk;
  std::string message{};  // clients compare the whole text with etcd's
  std::string detail{};   // Quorate's own explanation, sent as the trailer `quorate-error`
  bool no_leader = false;

  bool ok() const { return code == Code::kOk; }
  const std::string& reason() const { return detail.empty() ? message : detail; }
};

// An error that etcd defines. The message is "etcdserver: " followed by `text`.
[[gnu::cold]] inline Status EtcdError(Code code, std::string_view text, std::string detail = {}) {
  return {code, std::string("etcdserver: ").append(text), std::move(detail)};
}

Status NoLeaderStatus(std::string detail = {});
inline Status MalformedRequestStatus() {
  return {Code::kInternal, "the request is not a valid Protobuf message"};
}
// The call was not executed, because its connection or its user holds too much memory.
Status NoMemoryStatus();
// Also for a record without a version, which shows that history has just been switched off.
Status HistoryOffStatus();
Status InvalidTokenStatus(std::string detail = {});
Status WrongPasswordStatus(std::string detail = {});

// An error for which etcd has no text.
[[gnu::cold]] inline Status OwnError(Code code, std::string_view text) {
  return {code, std::string("quorate: ").append(text)};
}

// Translates an error of the client library.
Status ToStatus(const Error& error);

}  // namespace quorate::etcd_api
