// Converts the replies of /v1/ to the library's types, so that all ports are recorded alike.
// A malformed reply throws, which ends the run and fails the test.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "jepsen/workload/http/connection.h"
#include "quorate/read.h"
#include "quorate/watch.h"
#include "quorate/write.h"

namespace quorate::workload::http {

// As for any HTTP client, only the status says whether a write may have been executed.
Error ErrorOf(const Reply& reply);

Result<GetReply> GetReplyOf(const Reply& reply);
// Of a multi-get or a scan.
Result<MultiGetReply> ItemsOf(const Reply& reply);
Result<WriteReply> WriteReplyOf(const Reply& reply);
Result<TransactionReply> TransactionReplyOf(const Reply& reply);

// These take the data of an event.
KeyChange ChangeOfEvent(std::string_view data);
Error ErrorOfEvent(std::string_view data);
bool ReportsTrouble(std::string_view data);

}  // namespace quorate::workload::http
