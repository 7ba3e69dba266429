#include "tools/verify/report.h"

#include <iostream>
#include <string>

#include "tools/common/output.h"
#include "tools/verify/row_names.h"

namespace quorate::tools::verify {
namespace {

const char* KindOf(const Difference& difference) {
  return difference.name.starts_with('k') ? "key" : "row";
}

std::string NameOf(const Difference& difference) {
  return Escape(std::string_view(difference.name).substr(1));
}

// Empty unless the entry is a row of history or leases.
std::string DescriptionOf(const Difference& difference) {
  if (difference.name.starts_with('k')) return {};
  return DescribeRow(std::string_view(difference.name).substr(1));
}

const char* VerdictOf(const Verification& verification) {
  const ExitCode code = ExitCodeOf(verification);
  return code == kExitOk ? "identical" : code == kExitCompareFailed ? "different" : "incomplete";
}

Json MemberJson(const Check& check, std::uint64_t id, const std::string& address) {
  const auto found = check.digests.find(id);
  const bool hashed = found != check.digests.end();
  return {{"id", id},
          {"address", address},
          {"hash", hashed ? Json(HashText(found->second.hash)) : Json()},
          {"entries", hashed ? found->second.entries : 0},
          {"bytes", hashed ? found->second.bytes : 0},
          {"error", hashed ? Json() : Json(check.errors.at(id))}};
}

Json DifferenceJson(const Difference& difference) {
  Json members = Json::object();
  for (const auto& [id, hash] : difference.hashes) {
    members[std::to_string(id)] = hash ? Json(HashText(*hash)) : Json();
  }
  Json json = {{"kind", KindOf(difference)}, {"name", NameOf(difference)}, {"members", members}};
  const std::string description = DescriptionOf(difference);
  if (!description.empty()) json["description"] = description;
  return json;
}

void PrintMembers(const Verification& verification) {
  const Check& check = verification.check;
  for (const auto& [id, address] : verification.members) {
    std::cout << "member " << id << (address.empty() ? "" : " (" + address + ")") << ": ";
    if (const auto found = check.digests.find(id); found != check.digests.end()) {
      std::cout << HashText(found->second.hash) << ", " << Grouped(found->second.entries)
                << " entries, " << Bytes(found->second.bytes) << '\n';
    } else {
      std::cout << "no result: " << Escape(check.errors.at(id)) << '\n';
    }
  }
}

void PrintDifferences(const std::vector<Difference>& differences) {
  std::cout << (differences.empty()
                    ? "The search found no differing entry. Later writes may have replaced it.\n"
                    : "First differing entries:\n");
  for (const Difference& difference : differences) {
    const std::string description = DescriptionOf(difference);
    std::cout << "  " << KindOf(difference) << ' '
              << (description.empty() ? NameOf(difference) : "for " + description) << '\n';
    for (const auto& [id, hash] : difference.hashes) {
      std::cout << "    member " << id << ": " << (hash ? HashText(*hash) : "absent") << '\n';
    }
  }
}

void PrintRepair(const std::string& id) {
  std::cout << "To repair member " << id << ":\n"
            << "  1. Stop it, and move its data directory aside for a bug report.\n"
            << "  2. Start it with an empty data directory and --join.\n"
            << "  3. Run `quorate member replace " << id << "`, then `quorate verify` again.\n";
}

void PrintMismatch(const Verification& verification) {
  const std::vector<std::uint64_t> differing = DifferingMembers(verification.check.digests);
  const bool no_majority = differing.size() == verification.check.digests.size();
  std::string ids;
  for (const std::uint64_t id : differing) ids += (ids.empty() ? "" : ", ") + std::to_string(id);
  std::cout << "DIFFERENT at index " << verification.check.index << ": "
            << (differing.size() == 1 ? "member " + ids + " differs from the others"
                : no_majority         ? "members " + ids + " disagree, and no group is the largest"
                                      : "members " + ids + " differ from the others")
            << '\n';
  PrintDifferences(verification.differences);
  if (no_majority) {
    std::cout << "Compare the keys with `quorate get KEY --node ID`, make the correct member the "
                 "leader (`quorate leader move ID`), and repair the others one at a time.\n";
  }
  PrintRepair(differing.size() == 1 ? ids : "ID");
}

}  // namespace

ExitCode ExitCodeOf(const Verification& verification) {
  if (!AllEqual(verification.check.digests)) return kExitCompareFailed;
  return verification.check.errors.empty() ? kExitOk : kExitRefused;
}

Json ToJson(const Verification& verification) {
  Json json = {{"verdict", VerdictOf(verification)},
               {"index", verification.check.index},
               {"members", Json::array()},
               {"differing_members", DifferingMembers(verification.check.digests)},
               {"differences", Json::array()},
               {"error", nullptr}};
  for (const auto& [id, address] : verification.members) {
    json["members"].push_back(MemberJson(verification.check, id, address));
  }
  for (const Difference& difference : verification.differences) {
    json["differences"].push_back(DifferenceJson(difference));
  }
  return json;
}

void PrintText(const Verification& verification) {
  const Check& check = verification.check;
  PrintMembers(verification);
  if (!AllEqual(check.digests)) return PrintMismatch(verification);
  if (check.errors.empty()) {
    std::cout << "identical: all members hold the same state at index " << check.index << '\n';
  } else {
    std::cout << "incomplete: " << check.digests.size() << " of " << verification.members.size()
              << " members reported, "
              << (check.digests.size() > 1 ? "and their data matches" : "so nothing was compared")
              << ". Check the others with `quorate status`, then run `quorate verify` again\n";
  }
}

}  // namespace quorate::tools::verify
