#include "src/etcd_api/watch/page_memory.h"

#include <memory>
#include <string>
#include <utility>

#include "client/types/errors.h"
#include "src/etcd_api/watch/change_window.h"

namespace quorate::etcd_api::watch {
namespace {

struct ArrivingPage {
  memory::Charge charge;
  std::size_t refused_bytes = 0;

  bool Grow(std::size_t bytes) {
    if (bytes > charge.bytes() && bytes <= kSmallPageBytes) charge.Resize(bytes);
    if (bytes <= charge.bytes() || charge.TryResize(bytes)) return true;
    refused_bytes = bytes;
    return false;
  }
};

}  // namespace

Error NoMemoryError(std::size_t bytes) {
  return internal::MakeError(ErrorCode::kOverloaded, ErrorClass::kNotExecuted,
                             "the next events need at least " + std::to_string(bytes) +
                                 " bytes, which exceeds this connection's share of the node's "
                                 "memory (--memory)",
                             0, bytes);
}

void ReadChargedPage(Source& source, PageRequest request, memory::Charge reserved,
                     ChargedPageCallback done) {
  const auto arriving = std::make_shared<ArrivingPage>(ArrivingPage{std::move(reserved)});
  request.on_growth = [arriving, cancellation = request.cancellation](std::size_t bytes) {
    if (!arriving->Grow(bytes)) cancellation.Cancel();
  };
  source.NextPage(std::move(request), [arriving, done = std::move(done)](Result<ChangePage> page) {
    if (page) arriving->Grow(MemoryOf(page->changes));
    if (arriving->refused_bytes != 0)
      page = std::unexpected(NoMemoryError(arriving->refused_bytes));
    done(std::move(page), std::move(arriving->charge));
  });
}

}  // namespace quorate::etcd_api::watch
