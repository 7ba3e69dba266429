#include "src/etcd_api/serializable_level.h"

namespace quorate::etcd_api {

Parsed<Level> ParseSerializableLevel(std::string_view text) {
  const auto level = ParseLevel(text);
  if (level && !level->token && !level->as_of) return *level;
  const bool bounded = !level && text.starts_with("bounded");
  return std::unexpected(bounded ? level.error().detail
                                 : Quoted(text) +
                                       " is not eventual, strong or bounded:DURATION, such as "
                                       "bounded:1s. For global prefixes, use strong-local");
}

}  // namespace quorate::etcd_api
