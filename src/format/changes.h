// Watch events as JSON.
#pragma once

#include <cstddef>
#include <optional>

#include "quorate/watch.h"
#include "src/format/replies.h"

namespace quorate {

// The fields are index, key, deleted, value (unless deleted) and previous (if known). A key that
// has history also has the fields of AddMetadata(), and those of its previous version as
// previous_*.
Json ToJson(const KeyChange& change);

// Returns the token that resumes a watch after the first `seen` changes of the page. `seen` must be
// at least 1. Returns nullopt if the next change is from the same write, which must not be split.
std::optional<Token> ResumeTokenAfter(const ChangePage& page, std::size_t seen);

}  // namespace quorate
