// Checks the API that was added after release 0.1.0, which programs now rely on too.
#include <array>
#include <boost/asio/use_future.hpp>
#include <memory>
#include <set>
#include <stop_token>
#include <thread>
#include <utility>

#include "tests/compat/client_api.h"

namespace {

void CheckCompoundDurations() {
  const auto level = ParseLevel("bounded:1m30s");
  CHECK("a compound bound", level && level->max_age == 90s);
  const auto sla = ParseSla("bounded:1m30s@1s500ms > eventual");
  CHECK("a compound SLA step", sla && sla->front().within == 1500ms);
}

void CheckMirrors(Client& client) {
  const auto put = client.Put("compat/mirror/a", "1");
  const Mirror mirror =
      client.Mirror(Range::Prefix("compat/mirror/"), MirrorOptions().Level(kEventual));
  SUCCEEDS("AsyncWait", client.AsyncWait(mirror, 30s, boost::asio::use_future).get());
  SUCCEEDS("AsyncWaitFor",
           client.AsyncWaitFor(mirror, put.value().token, 30s, boost::asio::use_future).get());
  const Result<std::optional<Item>> read = mirror.Read("compat/mirror/a", kWaitForever);
  CHECK("Mirror::Read", read && *read && (*read)->value == "1");
  const Result<std::vector<Item>> all = mirror.ReadAll(kWaitForever);
  CHECK("Mirror::ReadAll", all && all->size() == 1 && all->front().value == "1");
  const Result<std::size_t> count = mirror.Count(kWaitForever);
  CHECK("Mirror::Count", count && *count == 1);
  CHECK("KeyChange::from_reload", !KeyChange().from_reload);
  CHECK("MirrorOptions::level", MirrorOptions().level.strong());
  CHECK("session:REVISION", ParseLevel("session:17").value().token == Token{.index = 17});
}

void CheckArgumentForms(Client& client) {
  const std::string key = "compat/forms";
  auto write = [value = std::make_unique<std::string>("1")](const auto& /*old*/) { return *value; };
  SUCCEEDS("a move-only function", client.Update(key, std::move(write)));
  const Callback<void()> on_lost = [owned = std::make_unique<int>()] {};
  CHECK("Callback", SessionOptions().OnLost(on_lost).on_lost);
  const auto from_set = client.MultiGet(std::set<std::string>{key, "compat/none"});
  CHECK("a set of keys", from_set && from_set->items.size() == 1);
  const KeysArg keys = std::array<std::string_view, 1>{key};
  const auto from_array = client.AsyncMultiGet(keys, boost::asio::use_future).get();
  CHECK("KeysArg", from_array && from_array->items.size() == 1);
}

void CheckStopTokens(Client& client) {
  std::stop_source source;
  const Cancellation cancellation = source.get_token();
  SUCCEEDS("a stop token", client.Get("compat/none", {.cancellation = source.get_token()}));
  auto stopped = client.AsyncWaitForStop(cancellation.stop_token(), boost::asio::use_future);
  source.request_stop();
  const Result<void> waited = stopped.get();
  SUCCEEDS("AsyncWaitForStop", waited);
  FAILS_FINALLY("a stopped token",
                client.Get("compat/none", ReadOptions().Cancellation(source.get_token())),
                ErrorCode::kCancelled);
}

void CheckSharedSession(Client& client) {
  const auto session = client.OpenSession();
  if (!SUCCEEDS("OpenSession", session)) return;
  auto lock = client.AcquireLock("compat/shared/lock", {.session = *session});
  if (!SUCCEEDS("LockOptions::session", lock)) return;
  const auto leader =
      client.Campaign("compat/shared/leader", "me", ElectionOptions().Session(*session));
  if (!SUCCEEDS("ElectionOptions::Session", leader)) return;
  CHECK("LockOptions::Session", LockOptions().Session(*session).session.id() == session->id());
  CHECK("ElectionOptions::session", !ElectionOptions().session);

  const std::stop_token of_lock = lock->stop_token();
  const std::stop_token of_leader = leader->stop_token();
  const std::stop_token of_session = session->stop_token();
  CHECK("Lock::stop_token", !of_lock.stop_requested());
  lock->Release();
  CHECK("Lock::stop_token", of_lock.stop_requested());
  CHECK("a release leaves the session",
        !of_leader.stop_requested() && !of_session.stop_requested());
  SUCCEEDS("CloseSession", client.CloseSession(*session));
  CHECK("Session::stop_token", of_session.stop_requested());
  CHECK("ElectedLeader::stop_token", of_leader.stop_requested());
}

void CheckMembers(Client& client) {
  const auto list = client.ListMembers();
  CHECK("ListMembers", list && list->leader != 0 && !list->members.empty() && !list->frozen);
  const auto frozen = client.ChangeMembers({MemberChange::Freeze()});
  CHECK("Freeze", frozen && frozen->frozen && frozen->index > list->index);
  FAILS("a frozen cluster", client.Put("compat/later/d", "4", {.timeout = 300ms}),
        ErrorCode::kFrozen);
  const auto thawed = client.ChangeMembers({MemberChange::Thaw()});
  CHECK("Thaw", thawed && !thawed->frozen);
  const auto moved = client.MoveLeader(list->leader);
  CHECK("MoveLeader", moved && moved->leader == list->leader);
}

void CheckObserving(Client& client) {
  const std::string node = client.Members().front().address;
  const auto history = client.ReadDiagnostics(node, "history/1");
  CHECK("Observe", history && history->find("\"seconds\"") != std::string::npos);
  const auto nothing =
      client.ReadDiagnostics(node, "no such document", CallOptions().RequestId("mine"));
  FAILS("no such document", nothing, ErrorCode::kInvalid);
  CHECK("request_id", !nothing && nothing.error().request_id == "mine");
}

void CheckAccess(Client& client) {
  const auto access = client.ReadAccess();
  CHECK("ReadAccess", access && access->administers && !access->enforced && access->users.empty());
  FAILS("users without TLS", client.ChangeAccess({.enforced = true}), ErrorCode::kDenied);
  const Access seen{.asked_by = "", .users = {}, .roles = {}, .accepts_basis = false};
  FAILS("based_on", client.ChangeAccess({.based_on = seen}), ErrorCode::kDenied);
}

void CheckTimeToLive(Client& client) {
  const std::string key = "compat/later/ttl";
  SUCCEEDS("ttl", client.Put(key, "1", {.ttl = 60s}));
  const auto got = client.Get(key);
  CHECK("GetReply::ttl", got && got->ttl && *got->ttl > 30s && *got->ttl <= 60s);
  const auto items = client.ScanAll(Range::Prefix(key));
  CHECK("Item::ttl", items && items->items.size() == 1 && items->items[0].ttl > 30s);
  const auto touched = client.AsyncTouch(key, 0s, boost::asio::use_future).get();
  CHECK("Touch", touched && touched->found == Found::kYes && !client.Get(key)->ttl);
  const auto absent = client.Touch("compat/later/absent", 1s, {.timeout = 2s});
  CHECK("Touch", absent && absent->found == Found::kNo);
  const auto executed = client.Execute(
      Transaction().Then(Change::Put(key, "2").Ttl(300ms)).Then(Change::Touch("compat/none", 1s)));
  CHECK("Change::Touch", executed && executed->results.size() == 2 && !executed->results[1].found);
  bool gone = false;
  for (int i = 0; i < 100 && !gone; ++i) {
    std::this_thread::sleep_for(100ms);
    gone = !client.Get(key)->found;
  }
  CHECK("a key goes when its time is up", gone);
  FAILS_FINALLY("ttl", client.Delete(key, WriteOptions().Ttl(1s)), ErrorCode::kInvalid);
  FAILS_FINALLY("ttl", client.Put(key, "1", {.ttl = -1ms}), ErrorCode::kInvalid);
}

void CheckRevoking(Client& client) {
  const std::string key = "compat/later/attached";
  const auto session = client.OpenSession();
  if (!SUCCEEDS("OpenSession", session)) return;
  SUCCEEDS("attach", client.Put(key, "1", {.session = *session, .attach = true}));
  const auto revoked = client.RevokeSessions({.ids = {session->id()}}, {.timeout = 10s});
  CHECK("RevokeSessions", revoked && revoked->revoked == 1 && revoked->write.revision > 0);
  const auto got = client.Get(key);
  CHECK("a revoked session's key goes", got && !got->found);
  const SessionSelection nobody{.ids = {}, .owner = "nobody", .all = false};
  const auto none = client.AsyncRevokeSessions(nobody, boost::asio::use_future).get();
  CHECK("AsyncRevokeSessions", none && none->revoked == 0);
}

void CheckGlobalPrefixes(Client& client) {
  const GlobalChange add{.add = "compat-global/", .remove = {}, .wait = kMinGlobalWait};
  const Result<GlobalReply> added = client.ChangeGlobal(add);
  CHECK("ChangeGlobal", added && added->prefixes.size() == 1 && added->wait < kMaxGlobalWait &&
                            added->write.found == Found::kNo);
  const auto got = client.Get("compat-global/key", {.level = kStrongLocal});
  CHECK("kStrongLocal", got && kStrongLocal.local &&
                            (got->certificate.keys_current || got->certificate.age == 0us));
  CHECK("NodeStatus::global_wait",
        NodeStatus{}.global_wait == 0us && NodeStatus{}.open_notices == 0);
  SUCCEEDS("AsyncChangeGlobal",
           client.AsyncChangeGlobal({.remove = add.add}, boost::asio::use_future).get());
}

void CheckSnapshotRows(Client& client) {
  const auto taken = client.TakeStorageSnapshot();
  if (!SUCCEEDS("TakeStorageSnapshot", taken)) return;
  CHECK("SnapshotTaken::has_rows", taken->has_rows);
  const auto rows = client.ReadSnapshot(
      {.snapshot = taken->id, .file = kSnapshotRowsFile, .bytes = 16}, {.node = taken->node});
  CHECK("kSnapshotRowsFile", rows && rows->size() == 16);
}

void CheckBackupRecords(Client& client) {
  const auto taken = client.TakeStorageSnapshot();
  if (!SUCCEEDS("TakeStorageSnapshot", taken)) return;
  SUCCEEDS("RecordBackup", client.RecordBackup(*taken));
  SUCCEEDS("AsyncRecordBackup", client.AsyncRecordBackup(*taken, boost::asio::use_future).get());
  SUCCEEDS("RecordSentBackup", client.RecordSentBackup(*taken));
  SUCCEEDS("AsyncRecordSentBackup",
           client.AsyncRecordSentBackup(*taken, boost::asio::use_future).get());
  SUCCEEDS("ExpectBackups", client.ExpectBackups(26h));
  BackupStatus backup;
  for (const Member& member : client.Members()) {
    const auto status = client.Status(member.address);
    if (status && member.leader) backup = status->backup.value_or(BackupStatus{});
  }
  const std::optional<UnixTime> current_at = taken->current_at;
  CHECK("BackupStatus", backup.current_at == current_at && backup.index == taken->index &&
                            backup.age < 1h && backup.max_age == 26h && !backup.overdue);
  CHECK("BackupStatus::sent_at",
        backup.tracks_streams && backup.sent_at == current_at && backup.sent_index == taken->index);
  SUCCEEDS("AsyncExpectBackups", client.AsyncExpectBackups(0s, boost::asio::use_future).get());
  FAILS_FINALLY("max_age", client.ExpectBackups(-1s), ErrorCode::kInvalid);
  FAILS_FINALLY("current_at", client.RecordBackup({}), ErrorCode::kInvalid);
  CHECK("Role::backup", !Role{}.backup);
}

void CheckVerification(Client& client) {
  const auto whole = client.StartVerification();
  if (!SUCCEEDS("StartVerification", whole)) return;
  const std::string node = client.Members().front().address;
  const std::string document = "verify/" + std::to_string(whole->revision);
  bool served = false;
  for (int i = 0; i < 100 && !served; ++i) {
    std::this_thread::sleep_for(100ms);
    served = client.ReadDiagnostics(node, document).has_value();
  }
  CHECK("the document of a verification", served);
  const StateRange keys{.first = "kcompat/", .last = "kcompat0"};
  const auto part = client.AsyncStartVerification(keys, boost::asio::use_future).get();
  CHECK("AsyncStartVerification", part && part->revision > whole->revision);
}

}  // namespace

void CheckLater(Client& client) {
  CHECK("version", QUORATE_VERSION_NUMBER >= 1000 && sizeof(QUORATE_VERSION_STRING) > 5);
  const Cancellation cancellation = Cancellation::Make();
  const auto write = WriteOptions().Timeout(2s).RequestId("later").Cancellation(cancellation);
  CHECK("chained write options", write.timeout == 2s && write.request_id == "later");
  SUCCEEDS("put", client.Put("compat/later/a", "1", write));
  SUCCEEDS("put", client.Put("compat/later/b", "2"));

  const auto read = ReadOptions().Level(kEventual).Timeout(2s).Explain();
  const auto got = client.Get("compat/later/a", read);
  CHECK("chained read options", got && got->value == "1" && got->explanation != nullptr);
  const auto later = client.AsyncGet("compat/later/b", boost::asio::use_future).get();
  CHECK("no options", later && later->value == "2");

  const Range range = Range::Prefix("compat/later/");
  const auto all = client.ScanAll(range, ScanOptions().PageItems(1));
  CHECK("ScanAll", all && all->items.size() == 2 && all->count == 2);
  const auto first = client.ScanAll(range, ScanOptions().KeysOnly().Limit(1));
  CHECK("ScanOptions::keys_only, limit", first && first->items.size() == 1 &&
                                             first->items[0].key == "compat/later/a" &&
                                             first->items[0].value.empty());
  const auto down = client.ScanAll(range, ScanOptions().Descending().PageItems(1));
  CHECK("ScanOptions::descending", down && down->items.size() == 2 && down->items[0].value == "2");
  const auto page = client.Scan(range, ScanOptions().PageItems(1).SinglePage());
  CHECK("ScanOptions::single_page", page && (page->next || page->resume == "compat/later/b"));
  std::string keys;
  const auto each = client.ForEach(range, [&](Item& item) { return !(keys += item.key).empty(); });
  CHECK("ForEach", each && each->count == 2 && keys == "compat/later/acompat/later/b");
  CHECK("ScanSummary::position", each && all && each->position.index >= all->position().index);
  const auto level = client.ScanAll(range, ScanOptions().Separator("/").PrefixBytes(7));
  CHECK("ScanOptions::separator, prefix_bytes", level && level->count == 1 &&
                                                    level->items[0].is_prefix &&
                                                    level->items[0].key == range.first);
  CHECK("Range::Key, From", Range::Key("a").last.size() == 2 && Range::From("a").last.empty());

  auto lock = client.AcquireLock("compat/later/lock", LockOptions().Ttl(5s).Holder("me"));
  CHECK("AcquireLock", lock && *lock && !lock->lost() && lock->fencing_token() > 0);
  const auto taken = client.AcquireLock("compat/later/lock", {.wait = 0ms});
  FAILS("one holder", taken, ErrorCode::kCompareFailed);
  const auto held =
      client.Execute(Transaction().When(lock->Held()).Then(Change::Put("compat/later/c", "3")));
  CHECK("Held", held && held->succeeded);
  const auto scanned = client.ScanAll(Range::Prefix("compat/later/lock"));
  CHECK("Item::attached", scanned && !scanned->items.empty() &&
                              scanned->items[0].attached == scanned->marks_attached);
  lock->Release();
  SUCCEEDS("Release", client.AcquireLock("compat/later/lock"));

  const auto deleted = client.DeleteAll(range);
  CHECK("DeleteAll", deleted && deleted->deleted >= 3);
  CHECK("DeleteRangeReply::steps", deleted && deleted->steps == 1);
  SUCCEEDS("DeleteAllInSteps", client.DeleteAllInSteps(range));
  CHECK("Options", Options().WaitForNodes().Timeout(1s).wait_for_nodes);
  CheckCompoundDurations();
  CheckTimeToLive(client);
  CheckMirrors(client);
  CheckArgumentForms(client);
  CheckStopTokens(client);
  CheckSharedSession(client);
  CheckMembers(client);
  CheckObserving(client);
  CheckAccess(client);
  CheckRevoking(client);
  CheckVerification(client);
  CheckSnapshotRows(client);
  CheckBackupRecords(client);
  CheckGlobalPrefixes(client);
}
