#include "base/bytes.h"

#include <algorithm>
#include <new>

namespace quorate {

Bytes Bytes::Copy(std::string_view data) {
  return Concatenate(data, {});
}

Bytes Bytes::Concatenate(std::string_view head, std::string_view tail) {
  Bytes bytes;
  const std::size_t size = head.size() + tail.size();
  if (size == 0) return bytes;
  void* memory = ::operator new(sizeof(Block) + size);
  bytes.block_ = new (memory) Block{{1}};
  char* const copy = static_cast<char*>(memory) + sizeof(Block);
  std::copy(tail.begin(), tail.end(), std::copy(head.begin(), head.end(), copy));
  bytes.view_ = {copy, size};
  return bytes;
}

void Bytes::Release() {
  if (block_->references.fetch_sub(1, std::memory_order_acq_rel) != 1) return;
  block_->~Block();
  ::operator delete(block_);
}

std::string PrefixEnd(std::string_view prefix) {
  std::string end(prefix);
  while (!end.empty() && end.back() == '\xff') end.pop_back();
  if (!end.empty()) end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  return end;
}

}  // namespace quorate
