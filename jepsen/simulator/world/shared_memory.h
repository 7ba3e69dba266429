// The memory that all processes of a simulation share. It has the same address in each, so it may
// hold pointers to itself, but no virtual functions or other pointers to code.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::whole {

inline constexpr char kIsolatedRoot[] = "/dev/shm";        // a private, empty file system
inline constexpr char kRootVariable[] = "SIMULATED_ROOT";  // replaces it if there are no namespaces
// Address randomization places no program or library here.
inline constexpr std::uintptr_t kSharedAddress = 0x4000'0000'0000;
inline constexpr std::size_t kWorldBytes = 4096;  // The heap follows the World.

// The directory with the files of this simulation.
const char* RootDirectory();

// Only the launcher creates it. Returns false on failure.
bool MapSharedMemory(bool create);

void* AllocateShared(std::size_t bytes);
void FreeShared(void* block, std::size_t bytes);

template <typename T>
struct SharedAllocator {
  using value_type = T;
  static constexpr std::size_t Bytes(std::size_t count) { return count * sizeof(T[1]); }

  SharedAllocator() = default;
  template <typename Other>
  SharedAllocator(const SharedAllocator<Other>&) {}  // NOLINT(google-explicit-constructor)
  T* allocate(std::size_t count) { return static_cast<T*>(AllocateShared(Bytes(count))); }
  void deallocate(T* block, std::size_t count) { FreeShared(block, Bytes(count)); }
  friend bool operator==(SharedAllocator, SharedAllocator) { return true; }
};

using SharedString = std::basic_string<char, std::char_traits<char>, SharedAllocator<char>>;
template <typename T>
using SharedVector = std::vector<T, SharedAllocator<T>>;
template <typename T>
using SharedList = std::list<T, SharedAllocator<T>>;
template <typename T>
using SharedSet = std::set<T, std::less<>, SharedAllocator<T>>;
template <typename Key, typename T>
using SharedMap = std::map<Key, T, std::less<>, SharedAllocator<std::pair<const Key, T>>>;
template <typename Key, typename T>
using SharedMultimap = std::multimap<Key, T, std::less<>, SharedAllocator<std::pair<const Key, T>>>;

}  // namespace quorate::whole
