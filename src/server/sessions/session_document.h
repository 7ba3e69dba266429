// The documents about sessions, which docs/reference/wire-protocol.md specifies:
//
//   sessions/ID        the sessions from this ID on
//   owners/FIRST:LAST  the keys of a range and their sessions. Both bounds are in base64
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "src/server/sessions/session_directory.h"
#include "src/server/sessions/session_page.h"

namespace quorate::server {

struct SessionQuery {
  std::uint64_t first_id = 0;
  std::string first{};
  std::string last{};

  bool by_key() const { return !last.empty(); }
};

// Returns nullopt for any other name.
std::optional<SessionQuery> ParseSessionQuery(std::string_view name);

// Returns nullopt if the caller may see only the ID of this row's session.
using SessionFactsOf =
    std::function<std::optional<SessionDirectory::Facts>(const SessionPage::Row&)>;

std::string FormatSessionDocument(const SessionQuery& query, const SessionPage& page,
                                  const SessionFactsOf& facts_of);

}  // namespace quorate::server
