// The replicated global prefixes and the open notices.
//
//   row                   value
//   global/settings       wire::GlobalSettings; absent while there is no prefix
//   global/notice/INDEX   the term of that entry as a varint, and then its wire::UpdateNotices.open
//
// INDEX is as in ordered_number.h.
#pragma once

#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "client/proto/wire.pb.h"
#include "storage/state/global/notice_board.h"
#include "storage/state/key_space.h"

namespace quorate::storage {

// Applier thread only, except for board().
class GlobalState {
 public:
  static constexpr std::string_view kNoticeRows = "global/notice/";

  // Must be called first.
  Status Load(const ReadableState& state);

  // Call it before each entry. The first entry of a term closes the notices of earlier leaders.
  void BeginEntry(raft::Term term, KeySpace& rows) {
    if (!notices_.empty() && term != term_) CloseAll(rows);
  }
  // True if the command writes no global key, or names an open notice that covers those keys.
  bool IsAnnounced(const wire::Command& command) const {
    return settings_->prefixes.empty() || HasNotice(command);
  }
  // These ignore notices that are not open.
  void Close(raft::Index notice, KeySpace& rows);
  void CloseAll(KeySpace& rows);

  // `applied.have` becomes the microseconds that a write must wait after its notice.
  void Execute(const wire::UpdateNotices& update, KeySpace& rows, Applied& applied);
  void Execute(const wire::ChangeGlobal& change, KeySpace& rows, Applied& applied);

  // Call it once the applied entries can be read.
  void Publish();
  const NoticeBoard& board() const { return board_; }

 private:
  bool HasNotice(const wire::Command& command) const;
  bool LoadNotice(std::string_view name, std::string_view value);
  void Remember(raft::Index index, raft::Term term, const wire::UpdateNotices& update);

  std::shared_ptr<const GlobalSettings> settings_ = std::make_shared<GlobalSettings>();
  std::map<raft::Index, std::shared_ptr<const KeySet>> notices_;
  raft::Term term_ = 0;  // of all open notices
  // Since the last Publish().
  std::vector<NoticeBoard::Change> changes_;
  bool settings_changed_ = false;
  NoticeBoard board_;
};

}  // namespace quorate::storage
