#include "tools/common/page_reader.h"

#include <utility>

#include "client/recipes/next_page.h"

namespace quorate::tools {

PageReader::PageReader(const Settings& settings, Range range, const ScanOptions& options)
    : settings_(settings),
      client_(settings.bulk_client()),
      progress_(std::make_shared<internal::ScanProgress>(std::move(range), options)) {}

Result<ScanPage> PageReader::Next() {
  Result<ScanPage> page = next_.valid() ? next_.get() : ReadFirstPage();
  if (!page) return page;
  count_ = progress_->count();
  request_id_ = settings_.request_ids->Latest({}, 0);
  if (page->next) Prefetch();
  return page;
}

Result<ScanPage> PageReader::ReadFirstPage() {
  Result<ScanPage> page = client_.Scan(progress_->range(), progress_->options());
  if (page) progress_->Advance(*page);
  return page;
}

void PageReader::Prefetch() {
  std::promise<Result<ScanPage>> promise;
  next_ = promise.get_future();
  internal::AsyncNextPage(client_, progress_,
                          [promise = std::move(promise)](Result<ScanPage> page) mutable {
                            promise.set_value(std::move(page));
                          });
}

}  // namespace quorate::tools
