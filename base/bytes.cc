#include "base/bytes.h"

#include <cstring>
#include <new>

namespace quorate {

Bytes Bytes::Copy(std::string_view data) {
  Bytes bytes;
  if (data.empty()) return bytes;
  void* memory = ::operator new(sizeof(Block) + data.size());
  bytes.block_ = new (memory) Block{{1}};
  char* const copy = static_cast<char*>(memory) + sizeof(Block);
  std::memcpy(copy, data.data(), data.size());
  bytes.view_ = {copy, data.size()};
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
