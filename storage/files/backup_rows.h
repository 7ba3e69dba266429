// A backup of rows. Its manifest lists a single file, which is written while a node reads its
// database. That file's size and checksum are known only afterwards, so they follow it.
//
//   file      blocks | trailer
//   block     length u32 | that many bytes, which storage/state/db/row_block.h describes
//   trailer   size of all blocks u64 | crc32c u32 of the blocks and that size
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/file_system.h"
#include "base/result.h"
#include "storage/files/backup.h"
#include "storage/files/manifest.h"

namespace quorate::storage {

// Returns the manifest for a backup of the snapshot's rows. The size of the snapshot's files serves
// as an estimate for theirs, and OpenBackup() replaces it.
Manifest RowsManifest(Manifest snapshot);
bool HoldsRows(const Manifest& manifest);

std::string FrameRowBlock(std::string_view block);
// The arguments describe all framed blocks.
std::string RowsTrailer(std::uint64_t bytes, std::uint32_t crc32c);

// Returns the size of the rows, which begin at `begin` and end with the backup. kCorrupt: the
// trailer states another size.
Result<std::uint64_t> MeasureRows(const File& backup, std::uint64_t begin);
// Passes each block to `take`. The checksum is verified only at the end.
Status ReadRowBlocks(const File& backup, const BackupContents& contents,
                     const std::function<Status(std::string_view block)>& take);

}  // namespace quorate::storage
