// A data set shaped like that of Kubernetes: objects of 2 to 20 kB under 200 prefixes. Objects are
// numbered in key order. A value is a stamp that identifies its write, followed by random bytes.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "src/etcd_api/proto/etcd.pb.h"
#include "tools/bench/peers/channel.h"

namespace quorate::peers {

class Objects {
 public:
  static constexpr std::size_t kPrefixes = 200;

  explicit Objects(std::size_t count);

  std::size_t count() const { return count_; }
  std::size_t PrefixOf(std::size_t object) const { return object * kPrefixes / count_; }
  std::size_t FirstOf(std::size_t prefix) const {
    return (prefix * count_ + kPrefixes - 1) / kPrefixes;
  }
  static std::string PrefixBegin(std::size_t prefix);
  static std::string PrefixEnd(std::size_t prefix);
  std::string Key(std::size_t object) const;

  etcd_api::pb::PutRequest Put(std::size_t object, std::uint64_t stamp) const;
  static std::uint64_t StampOf(const etcd_api::pb::KeyValue& record);
  // Throws an exception unless the record is an intact version of the object.
  void Check(std::size_t object, const etcd_api::pb::KeyValue& record) const;

  struct Listing {
    std::size_t first = 0;
    std::size_t end = 0;  // Exclusive.
    std::int64_t revision = 0;
    std::function<void(std::size_t object, const etcd_api::pb::KeyValue&)> on_record;
  };
  // Reads and checks the objects in pages of 500, at the revision of the first page.
  void List(Channel& channel, const Listing& listing) const;

 private:
  std::string_view Body(std::size_t object, std::uint64_t stamp) const;
  void OnPage(Channel& channel, Listing rest, const etcd_api::pb::RangeResponse& page) const;

  std::size_t count_;
  std::string bytes_;
};

}  // namespace quorate::peers
