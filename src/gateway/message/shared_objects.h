// The state that all threads of one port have in common.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <typeindex>
#include <utility>

#include "client/common/mutex.h"

namespace quorate::gateway {

// Each thread builds its own services, which find the state for the whole port here. Thread-safe,
// as the objects must be too. A lookup takes a lock, so callers keep the result.
class SharedObjects {
 public:
  // Returns the object of this type and name. It is created from the arguments if no thread holds
  // one, and lives as long as any does.
  template <typename Object, typename... Arguments>
  std::shared_ptr<Object> Get(std::string_view name = {}, Arguments&&... arguments) {
    const MutexLock lock(mutex_);
    if (objects_.size() > 2 * size_after_sweep_) {
      std::erase_if(objects_, [](const auto& entry) { return entry.second.expired(); });
      size_after_sweep_ = objects_.size();
    }
    std::weak_ptr<void>& known = objects_[{typeid(Object), std::string(name)}];
    auto object = std::static_pointer_cast<Object>(known.lock());
    if (object == nullptr) {
      object = std::make_shared<Object>(std::forward<Arguments>(arguments)...);
      known = object;
    }
    return object;
  }

 private:
  Mutex mutex_;
  std::map<std::pair<std::type_index, std::string>, std::weak_ptr<void>> objects_
      QUORATE_GUARDED_BY(mutex_);
  std::size_t size_after_sweep_ QUORATE_GUARDED_BY(mutex_) = 0;
};

}  // namespace quorate::gateway
