// Scripts read both status documents, so their keys, units and order must not change.
#include <gtest/gtest.h>

#include "client/net/status_codec.h"
#include "client/proto/wire.pb.h"
#include "src/format/status.h"

namespace quorate::status_json_test {
namespace {

wire::NodeStatus LeaderStatus() {
  wire::NodeStatus status;
  status.set_id(1);
  status.set_role("leader");
  status.set_leader(1);
  status.set_age_us(1500);
  status.set_typical_confirm_us(250);
  status.set_cluster_id(255);
  status.set_cluster_clock_us(7900);
  status.set_member("voter");
  status.set_disk_full(true);
  status.mutable_snapshot()->set_from(2);
  wire::PeerStatus& peer = *status.add_peers();
  peer.set_id(2);
  peer.set_member("voter");
  peer.set_state("probe");
  return status;
}

nlohmann::ordered_json CliStatus(const wire::NodeStatus& message) {
  nlohmann::ordered_json json;
  AddCliStatus(json, internal::DecodeNodeStatus(message), /*lag=*/3);
  return json;
}

// The parts of LeaderStatus() that are the same in both documents.
const std::string kDetails =
    R"("connections":0,"bytes_queued":0,"uptime_ms":0,"version":"","feature_version":0,)"
    R"("frozen":false,"open_to_all":false,"member":"voter","ready":false,"not_ready_reason":"",)"
    R"("log_first_index":0,"log_bytes":0,"log_segments":0,"log_unflushed_bytes":0,)"
    R"("database_bytes":0,"max_database_bytes":0,"database_full":false,"flushed_index":0,)"
    R"("disk_free_bytes":0,"disk_full":true,"disk_full_reason":"","disk_stuck":false,)"
    R"("snapshot_kept_bytes":0,"snapshots_taken":0,"snapshots_installed":0,"log_cuts":0,)";
const std::string kPeers =
    R"("peers":[{"id":2,"address":"","connected":false,"met":false,"member":"voter","match":0,)"
    R"("lag":0,"in_flight_bytes":0,"state":"probe"}])";
const std::string kSnapshot =
    R"("snapshot":{"from":2,"index":0,"received_bytes":0,"total_bytes":0,"bytes_per_second":0,)"
    R"("seconds_left":null,"verifying":false})";

TEST(StatusJson, HttpUsesMicrosecondsAndHexadecimalIds) {
  EXPECT_EQ(HttpStatusJson(LeaderStatus()).dump(),
            R"({"id":1,"role":"leader","term":0,"leader":1,"commit":0,"applied":0,"last_index":0,)"
            R"("durable_index":0,"age_us":1500,"local_bound_us":null,"typical_confirm_us":250,)"
            R"("cluster_id":"00000000000000ff","incarnation":"0000000000000000",)" +
                kDetails + R"("sessions":0,"cluster_clock_us":7900,)" + kPeers + "," + kSnapshot +
                R"(,"leases":0})");
}

TEST(StatusJson, TheCommandLineUsesMillisecondsAndNumericIds) {
  EXPECT_EQ(CliStatus(LeaderStatus()).dump(),
            R"({"role":"leader","term":0,"leader":1,"commit":0,"applied":0,"lag":3,"age_ms":1.5,)"
            R"("local_bound_ms":null,"typical_confirm_ms":0.25,"sessions":0,"cluster_clock_ms":7,)"
            R"("last_index":0,"durable_index":0,"cluster_id":255,"incarnation":0,)" +
                kDetails + kSnapshot + "," + kPeers + R"(,"leases":0})");
}

TEST(StatusJson, ZonesAndPrioritiesAppearWhenSet) {
  wire::NodeStatus status = LeaderStatus();
  status.set_zone("east");
  status.set_leader_priority(5);
  status.set_priority_suspended_ms(9000);
  status.mutable_peers(0)->set_leader_priority(10);
  status.mutable_peers(0)->set_not_leader_reason("it is catching up");
  for (const nlohmann::ordered_json& json : {HttpStatusJson(status), CliStatus(status)}) {
    EXPECT_TRUE(json.dump().ends_with(
        R"("zone":"east","leader_priority":5,"priority_suspended_ms":9000,"leases":0})"));
    EXPECT_EQ(json.at("peers").at(0).at("leader_priority").dump(), "10");
    EXPECT_EQ(json.at("peers").at(0).at("not_leader_reason").dump(), R"("it is catching up")");
  }
}

TEST(StatusJson, OnlyTheCommandLineOmitsUnknownValues) {
  wire::NodeStatus status;
  status.set_ready(true);
  status.add_peers();
  const nlohmann::ordered_json http = HttpStatusJson(status);
  const nlohmann::ordered_json cli = CliStatus(status);
  for (const char* key : {"not_ready_reason", "disk_full_reason"}) {
    EXPECT_TRUE(http.contains(key)) << key;
    EXPECT_FALSE(cli.contains(key)) << key;
  }
  EXPECT_EQ(http.at("leader").dump(), "0");
  EXPECT_EQ(http.at("typical_confirm_us").dump(), "0");
  EXPECT_EQ(http.at("peers").dump(),
            R"([{"id":0,"address":"","connected":false,"met":false,"member":""}])");
  EXPECT_EQ(cli.at("leader").dump(), "null");
  EXPECT_EQ(cli.at("typical_confirm_ms").dump(), "null");
  EXPECT_EQ(cli.at("peers").dump(), http.at("peers").dump());
}

}  // namespace
}  // namespace quorate::status_json_test
