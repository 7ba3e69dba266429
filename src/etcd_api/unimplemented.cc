#include "src/etcd_api/unimplemented.h"

#include <array>
#include <string>

namespace quorate::etcd_api {
namespace {

struct UnservedMethod {
  std::string_view name;  // after "/etcdserverpb."
  std::string_view advice;
};

constexpr std::array kUnservedMethods = std::to_array<UnservedMethod>({
    {"Maintenance/Downgrade",
     "`quorate status` shows the members' versions, and the manual's page on upgrades describes "
     "rollbacks"},
    {"Cluster/MemberAdd", "Use `quorate member add`"},
    {"Cluster/MemberRemove", "Use `quorate member remove`"},
    {"Cluster/MemberUpdate", "Use `quorate member move`"},
    {"Cluster/MemberPromote", "Use `quorate member promote`"},
});

}  // namespace

Status UnimplementedStatus(std::string_view method) {
  constexpr std::string_view kPackage = "/etcdserverpb.";
  for (const auto& [name, advice] : kUnservedMethods) {
    if (!method.starts_with(kPackage) || method.substr(kPackage.size()) != name) continue;
    return OwnError(Code::kUnimplemented, std::string(name.substr(name.find('/') + 1))
                                              .append(" is not implemented. ")
                                              .append(advice));
  }
  return OwnError(Code::kUnimplemented,
                  "unknown method. `quorate --help` lists the commands for administration");
}

}  // namespace quorate::etcd_api
