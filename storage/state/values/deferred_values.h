// The separate values that commands have replaced without reading them, and that watchers may still
// ask for. They keep no disk space in use: a sweep loads such a value before it drops it.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/common/mutex.h"
#include "storage/state/values/value_reference.h"

namespace quorate::storage {

class DeferredValues;

// Thread-safe.
class DeferredValue : public std::enable_shared_from_this<DeferredValue> {
 public:
  using List = std::vector<std::shared_ptr<DeferredValue>>;

  // Use DeferredValues::Add().
  DeferredValue(DeferredValues& owner, const ValueName& name, std::size_t size)
      : owner_(owner), name_(name.Encode()), size_(size) {}
  ~DeferredValue();
  DeferredValue(const DeferredValue&) = delete;
  DeferredValue& operator=(const DeferredValue&) = delete;

  // Reads values of one database, and may wait for the disk. An unreadable value stays unloaded.
  static void Load(const List& values);

  ValueName name() const { return ValueName::Parse(name_).value_or(ValueName()); }
  std::size_t size() const { return size_; }
  // Returns nullopt until the value is loaded. The text then lives as long as this object.
  std::optional<std::string_view> text() const {
    if (!loaded_.load(std::memory_order_acquire)) return std::nullopt;
    return text_;
  }
  // Only the first call has an effect.
  void Set(std::string text);
  // Set() passes the size to `on_loaded`, without holding a lock. Call this before any load.
  void OnLoaded(std::function<void(std::size_t)> on_loaded) { on_loaded_ = std::move(on_loaded); }

 private:
  friend class DeferredValues;

  DeferredValues& owner_;
  const std::string name_;
  const std::size_t size_;
  std::function<void(std::size_t)> on_loaded_;
  std::string text_;  // written once, under the owner's lock
  std::atomic<bool> loaded_{false};
};

// It must outlive its values. Thread-safe.
class DeferredValues {
 public:
  // Calls Set() on each value that it can read.
  using Loader = std::function<void(const DeferredValue::List&)>;

  explicit DeferredValues(Loader loader) : loader_(std::move(loader)) {}

  // The command that replaces the value calls this. The flushed state then still refers to the
  // value, so no sweep has selected it.
  std::shared_ptr<DeferredValue> Add(const ValueName& name, std::size_t size);
  // A sweep calls this before it drops a value. Returns false if the value must stay.
  bool Release(std::string_view encoded_name);

 private:
  friend class DeferredValue;

  std::shared_ptr<DeferredValue> Find(std::string_view encoded_name);

  const Loader loader_;
  Mutex mutex_;
  // A value is replaced only once, so the names are unique.
  std::map<std::string_view, std::weak_ptr<DeferredValue>> by_name_ QUORATE_GUARDED_BY(mutex_);
};

}  // namespace quorate::storage
