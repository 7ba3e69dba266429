// The client of a node's HTTP and etcd ports, with the requests that nodes accept only from cluster
// members. It is not part of the public API.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/types/member_options.h"
#include "quorate/client.h"

namespace quorate {

// A write can ask the leader to keep a view of its state. While the leader has that view, no later
// compaction affects an as-of read there whose `kept_view` is the write's revision. A `kept_view`
// of 0 makes an ordinary read.
class MemberClient : public Client {
 public:
  // These correspond to the constructors of Client.
  explicit MemberClient(const MemberOptions& options) : Client(nullptr, options) {}
  MemberClient(boost::asio::io_context& loop, const MemberOptions& options)
      : Client(&loop, options) {}

  template <typename Done>
  void AsyncExecuteForView(const RangeTransaction& transaction, const WriteOptions& o,
                           bool keeps_view, Done&& done) {
    Initiate<RangeTransactionReply>(KeepingView(MakeRangeTransaction(transaction, o), keeps_view),
                                    std::forward<Done>(done));
  }
  template <typename Done>
  void AsyncGetInView(std::string_view key, const ReadOptions& o, std::uint64_t kept_view,
                      Done&& done) {
    Initiate<GetReply>(InView(MakeGet(key, o), kept_view), std::forward<Done>(done));
  }
  template <typename Done>
  void AsyncMultiGetInView(const std::vector<std::string>& keys, const ReadOptions& o,
                           std::uint64_t kept_view, Done&& done) {
    Initiate<MultiGetReply>(InView(MakeMultiGet(keys, o), kept_view), std::forward<Done>(done));
  }
  // The view applies only with ScanOptions::single_page.
  template <typename Done>
  void AsyncScanInView(const Range& range, const ScanOptions& o, std::uint64_t kept_view,
                       Done&& done) {
    Initiate<ScanPage>(InView(MakeScan(range, o), kept_view), std::forward<Done>(done));
  }

 private:
  static internal::CallPtr KeepingView(internal::CallPtr call, bool keeps_view);
  static internal::CallPtr InView(internal::CallPtr call, std::uint64_t kept_view);
};

}  // namespace quorate
