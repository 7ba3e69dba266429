#include "storage/state/allowance/chain_balances.h"

#include <string>
#include <utility>

#include "base/little_endian.h"
#include "storage/state/ordered_number.h"

namespace quorate::storage {

bool ChainBalances::LoadRow(std::string_view name, std::string_view value) {
  name.remove_prefix(kRowPrefix.size());
  const auto number = ConsumeOrdered(name);
  if (!number || !name.empty() || value.size() != sizeof(Balances)) return false;
  for (std::int32_t& balance : pages_[*number].balances) {
    balance = LoadInt<std::int32_t>(value);
    value.remove_prefix(sizeof(balance));
  }
  return true;
}

void ChainBalances::WriteRows(KeySpace& rows) {
  for (const std::uint64_t number : changed_pages_) {
    std::string name(kRowPrefix);
    AppendOrdered(name, number);
    Page& page = pages_.at(number);
    page.changed = false;
    if (page.balances == Balances{}) {
      pages_.erase(number);
      rows.DeleteRow(name);
      continue;
    }
    std::string value;
    value.reserve(sizeof(Balances));
    for (const std::int32_t balance : page.balances) AppendInt(value, balance);
    rows.PutRow(name, value);
  }
  changed_pages_.clear();
}

std::int32_t ChainBalances::Get(std::uint32_t chain) const {
  const auto page = pages_.find(chain / kChainsPerPage);
  return page == pages_.end() ? 0 : page->second.balances.at(chain % kChainsPerPage);
}

void ChainBalances::Set(std::uint32_t chain, std::int32_t balance) {
  if (balance == Get(chain)) return;
  Page& page = pages_[chain / kChainsPerPage];
  page.balances.at(chain % kChainsPerPage) = balance;
  if (!std::exchange(page.changed, true)) changed_pages_.push_back(chain / kChainsPerPage);
}

}  // namespace quorate::storage
