#include "storage/state/values/deferred_values.h"

namespace quorate::storage {

DeferredValue::~DeferredValue() {
  const MutexLock lock(owner_.mutex_);
  owner_.by_name_.erase(name_);
}

void DeferredValue::Load(const List& values) {
  if (!values.empty()) values.front()->owner_.loader_(values);
}

void DeferredValue::Set(std::string text) {
  {
    const MutexLock lock(owner_.mutex_);
    if (loaded_.load(std::memory_order_relaxed)) return;
    text_ = std::move(text);
    loaded_.store(true, std::memory_order_release);
  }
  if (on_loaded_) on_loaded_(size_);
}

std::shared_ptr<DeferredValue> DeferredValues::Add(const ValueName& name, std::size_t size) {
  auto value = std::make_shared<DeferredValue>(*this, name, size);
  const MutexLock lock(mutex_);
  by_name_.emplace(value->name_, value);
  return value;
}

std::shared_ptr<DeferredValue> DeferredValues::Find(std::string_view encoded_name) {
  const MutexLock lock(mutex_);
  const auto found = by_name_.find(encoded_name);
  return found == by_name_.end() ? nullptr : found->second.lock();
}

bool DeferredValues::Release(std::string_view encoded_name) {
  const std::shared_ptr<DeferredValue> value = Find(encoded_name);
  if (value == nullptr) return true;
  if (!value->text()) loader_({value});
  return value->text().has_value();
}

}  // namespace quorate::storage
