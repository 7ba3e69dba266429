// A read returns an error or its exact result, whichever file operation fails.
#include <thread>

#include "client/common/fnv.h"
#include "src/node/expiry/expiry_plan.h"
#include "storage/state/commands/leases/lease_page.h"
#include "storage/state/state_digest.h"
#include "storage/state/watch/watch_page.h"
#include "tests/disk_faults/sample_database.h"
#include "tests/support/parsed_pages.h"

namespace quorate::storage::disk_faults::read_faults_test {
namespace {

class ReadFaults : public SampleDatabase {
 protected:
  // `read` writes its result to `out_`.
  void Check(const std::function<Status()>& read) {
    out_.clear();
    ASSERT_TRUE(read());
    const std::string expected = out_;
    ASSERT_FALSE(expected.empty());
    ForEachFault({Fault::kReadError, Fault::kFlippedBit}, [&](const Fault& fault) {
      ASSERT_FALSE(db_->ConfirmCorruption());
      const FaultyDisk disk(root_.path(), fault);
      out_.clear();
      const Status status = read();
      if (!status) return ExpectCausedBy(fault, status.error());
      EXPECT_TRUE(out_ == expected) << out_.size() << " of " << expected.size() << " bytes";
    });
  }
  void Add(const std::optional<Record>& record) { out_ += record ? record->value : "absent"; }

  const std::unique_ptr<StateMachine> db_ = Open();
  const std::unique_ptr<StateView> view_ = db_->View();
  std::string out_;
  server::DamageGuard guard_;
};

TEST_F(ReadFaults, Gets) {
  for (const char* key : {"k101", "k104", "k135", "k146"}) {
    Check([&] {
      return db_->Get(key, StateMachine::Cost::kMayReadDisk).transform([&](const auto& got) {
        Add(got->record);
      });
    });
    Check([&] { return view_->Get(key).transform([&](const auto& record) { Add(record); }); });
    Check([&] {
      return GetAsOf(*view_, key, kPast).transform([&](const auto& past) { Add(past.record); });
    });
  }
}

TEST_F(ReadFaults, ScansAndCounts) {
  for (const char* end : {"k130", "z"}) {
    const auto add = [&](std::string_view key, const RecordHead&, std::string_view value) {
      out_.append(key).append(value);
      return key < end;
    };
    Check([&] { return view_->ForEach("", "", add); });
    Check([&] { return db_->BulkView()->ForEachHead("k", "l", StateView::Caching::kBypass, add); });
    Check([&] {
      return ForEachAsOf(*view_, "k", "l", kPast,
                         [&](const PastKey& past) { return add(past.key, {}, past.value); });
    });
  }
}

TEST_F(ReadFaults, DescendingScans) {
  const auto add = [&](std::string_view key, const RecordHead&, std::string_view value) {
    out_.append(key).append(value);
    return true;
  };
  const auto add_past = [&](const PastKey& past) { return add(past.key, {}, past.value); };
  Check([&] { return view_->Visit("", "", {.order = kDescending}, add); });
  Check([&] { return ForEachAsOf(*view_, "k", "l", kPast, add_past, true, nullptr, kDescending); });
}

TEST_F(ReadFaults, AValidCursorHasMissedNothing) {
  for (const Family family : {Family::kRecords, Family::kRows}) {
    Check([&] {
      const auto row = view_->NewCursor(family, "", "").value();
      for (; row->Valid(); row->Next()) {
        EXPECT_TRUE(row->status());
        out_ += row->key();
      }
      return row->status();
    });
  }
}

TEST_F(ReadFaults, Versions) {
  for (const int limit : {1, 10}) {
    Check([&] {
      int left = limit;
      return ForEachVersion(*view_, "k120", 2, 0, [&](const KeyVersion& version) {
        out_ += version.value;
        return --left > 0;
      });
    });
  }
}

TEST_F(ReadFaults, Watches) {
  const ChangeLog empty(view_->at().index, 0);
  for (const char* last : {"k121", "k125"}) {
    Check([&] {
      wire::WatchPage page;
      return FillDurablePage(empty, *view_, {"k120", last, true, SkippedChanges()}, kPast,
                             view_->at().index, page)
          .transform([&](const WatchProgress& at) {
            out_ = page.SerializeAsString() + std::to_string(at.next);
          });
    });
  }
}

TEST_F(ReadFaults, Leases) {
  for (const std::uint64_t id : {std::uint64_t{0}, kLease}) {
    wire::LeaseRequest request;
    request.set_id(id);
    request.set_with_keys(true);
    Check([&] {
      wire::LeasePage page;
      return ReadLeasePage(*view_, {request}, page).transform([&](Outcome) {
        out_ = page.SerializeAsString();
      });
    });
  }
}

// The hash depends on the command's index, so the sizes are compared.
TEST_F(ReadFaults, Hashing) {
  wire::Command verify;
  verify.mutable_verify();
  Check([&]() -> Status {
    QUORATE_RETURN_IF_ERROR(db_->Apply(std::vector{EntryOf(db_->applied().index + 1, verify)}));
    while (db_->digests()->all.back()->progress == StateDigest::Progress::kRunning) {
      std::this_thread::sleep_for(std::chrono::microseconds(200));
    }
    const StateDigest digest = *db_->digests()->all.back();
    out_ = std::to_string(digest.entries) + " " + std::to_string(digest.bytes);
    return digest.error.empty() ? Status() : Fail(ErrorCode::kCorrupt, digest.error);
  });
}

TEST_F(ReadFaults, ExpiryNeverOverlooksARenewal) {
  const server::HeldRenewal held{{.session = kSession, .lease = kLease, .keys = {Fnv1a64("k107")}},
                                 2};
  Check([&]() -> Status {
    for (const wire::Command& command :
         server::PlanExpiry(*db_, kAfterAllDeadlines, {held}, guard_).commands) {
      out_ += command.SerializeAsString();
      // A command without names removes everything that is due.
      EXPECT_TRUE(!command.has_expire() || command.expire().results() ||
                  command.expire().keys_size() > 0);
      EXPECT_TRUE(!command.has_expire_leases() || command.expire_leases().id_size() == 1);
      EXPECT_FALSE(command.has_end_sessions());
    }
    const std::string finding = db_->corruption();
    return finding.empty() ? Status() : Fail(ErrorCode::kCorrupt, finding);
  });
}

}  // namespace
}  // namespace quorate::storage::disk_faults::read_faults_test
