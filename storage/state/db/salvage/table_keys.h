// Lists the keys of one table file, and steps over its unreadable blocks.
#pragma once

#include <rocksdb/metadata.h>

#include "storage/state/db/engine.h"
#include "storage/state/db/salvage/key_survey.h"

namespace quorate::storage {

// Adds the keys that a table of records has at `snapshot`, and its unreadable ranges, as far as the
// survey reaches. Returns false if a read has failed.
bool SurveyTableKeys(const Engine& engine, const rocksdb::LiveFileMetaData& table,
                     const rocksdb::Snapshot* snapshot, KeySurvey& survey);

}  // namespace quorate::storage
