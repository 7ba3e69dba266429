#include "tools/common/page_reader.h"

#include <boost/asio/use_future.hpp>
#include <utility>

namespace quorate::tools {

PageReader::PageReader(const Settings& settings, Range range, ScanOptions options)
    : settings_(settings),
      client_(settings.bulk_client()),
      progress_(std::move(range), std::move(options)) {}

Result<ScanPage> PageReader::Next() {
  Result<ScanPage> page = Fetch();
  if (!page) return page;
  progress_.Advance(*page);
  request_id_ = settings_.request_ids->Latest({}, 0);
  if (page->next) {
    next_ = client_.AsyncScanNext(page->next, progress_.options(), boost::asio::use_future);
  }
  return page;
}

Result<ScanPage> PageReader::Fetch() {
  if (next_.valid()) {
    Result<ScanPage> page = next_.get();
    if (page || !progress_.Resume()) return page;
  }
  return client_.Scan(progress_.range(), progress_.options());
}

}  // namespace quorate::tools
