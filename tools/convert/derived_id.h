// etcd's database does not store the cluster ID, but that ID is a hash of the first members' IDs.
#pragma once

#include <cstdint>

#include "tools/convert/etcd_file.h"

namespace quorate::convert {

// The result may be wrong if members were added later. It is 0 if the file lists no members.
Result<std::uint64_t> DeriveClusterId(const BoltReader& file, const EtcdMeta& meta);

}  // namespace quorate::convert
