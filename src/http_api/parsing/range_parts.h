// The comparisons and operations of /v1/txn that have ranges or options. In place of "key", they
// can select a range with "prefix", "from" and "to".
//
//   {"prefix": "jobs/", "is": "<", "count": 100}
//   {"operation": "get", "prefix": "jobs/", "limit": 10, "sort_by": "create_revision"}
#pragma once

#include "src/format/transaction.h"
#include "src/http_api/parsing/json_body.h"

namespace quorate::http_api {

Parsed<Relation> RelationIn(const Input& object);

Parsed<RangeCompare> ParseRangeCompare(const Input& object);
Parsed<RangeOperation> ParseRangePut(const Input& object);
Parsed<RangeOperation> ParseRangeDelete(const Input& object);
Parsed<RangeOperation> ParseRangeRead(const Input& object);

}  // namespace quorate::http_api
