// Preloaded into a node under test (LD_PRELOAD) in place of the system's resolver. It never queries
// a name server: the name ADDRESS.nodeID.test resolves to ADDRESS, and no other name exists.
//
// The file named by QUORATE_TEST_DNS holds the current outage, which jepsen/nemesis/dns.py writes.
#include <dlfcn.h>
#include <netdb.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdlib>
#include <ctime>
#include <fstream>
#include <string>
#include <string_view>

namespace {

// Returns "fail", "deny" or "hang", or an empty string while lookups work.
std::string CurrentOutage() {
  std::string outage;
  if (const char* path = std::getenv("QUORATE_TEST_DNS")) std::ifstream(path) >> outage;
  return outage;
}

// Returns the error of a lookup that begins now, or 0. A hanging lookup fails when the outage ends.
int OutageError() {
  const std::string outage = CurrentOutage();
  if (outage.empty()) return 0;
  constexpr timespec kPause{.tv_sec = 0, .tv_nsec = 50'000'000};
  // libfaketime would change the duration of nanosleep().
  while (CurrentOutage() == "hang") syscall(SYS_nanosleep, &kPause, nullptr);
  return outage == "deny" ? EAI_NONAME : EAI_AGAIN;
}

int ResolveNumeric(const char* host, const char* service, const addrinfo* hints, addrinfo** found) {
  static const auto real =
      reinterpret_cast<decltype(&getaddrinfo)>(dlsym(RTLD_NEXT, "getaddrinfo"));
  addrinfo numeric = hints != nullptr ? *hints : addrinfo{};
  numeric.ai_flags |= AI_NUMERICHOST;
  return real(host, service, &numeric, found);
}

}  // namespace

// The parameters have the names of the declaration in <netdb.h>.
extern "C" int getaddrinfo(const char* name, const char* service, const addrinfo* req,
                           addrinfo** pai) {
  const std::string_view host = name != nullptr ? name : "";
  if (!host.ends_with(".test")) return ResolveNumeric(name, service, req, pai);
  if (const int error = OutageError()) return error;
  return ResolveNumeric(std::string(host.substr(0, host.find(".node"))).c_str(), service, req, pai);
}
