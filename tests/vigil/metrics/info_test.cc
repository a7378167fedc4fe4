
#include <gtest/gtest.h>

#include <set>
#include <sstream>
#include <string>

#include "vigil/internal/hooks.h"
#include "vigil/metrics.h"

namespace vigil {
namespace {

NodeStatus Master() {
  NodeStatus s;
  s.role = {
      .role = NodeRole::kMaster, .epoch = 3, .master = "a", .master_address = "127.0.0.1:7001"};
  s.last_index = 120;
  s.persisted_index = 119;
  s.durable_index = 110;
  s.commit_index = 118;
  s.checkpoint_index = 100;
  s.log_first_index = 40;
  s.state_disk_bytes = 5000;
  s.log_disk_bytes = 6000;
  s.persistent = true;
  s.lineage = "00000000000000ff";
  s.expired_keys = 4;
  s.evicted_keys = 5;
  s.hits = 90;
  s.misses = 10;
  s.replicas = {{.name = "b",
                 .address = "127.0.0.1:7002",
                 .linked = true,
                 .match_index = 119,
                 .lag = 1,
                 .in_sync = true},
                {.name = "c", .address = "[::1]:7003", .lag = 120}};
  s.good_replicas = 1;
  s.unreplicated = {.operations = 2, .bytes = 80, .age = absl::Milliseconds(7)};
  s.peers = {{.name = "b", .address = "127.0.0.1:7002", .last_seen = absl::Milliseconds(40)},
             {.name = "c", .address = "[::1]:7003", .sdown = true, .last_seen = absl::Seconds(9)}};
  s.back_pressure = {.backlog_bytes = 4096,
                     .waiting_writes = 2,
                     .delayed_writes = 7,
                     .delayed = absl::Milliseconds(30),
                     .refused = {.memory = 1, .log_full = 2, .replicas = 4, .not_master = 6}};
  s.failover = "none";
  s.server = {.version = "0.2.0",
              .group = "orders",
              .node_id = "a",
              .address = "127.0.0.1:7001",
              .port = 7001,
              .process_id = 4711,
              .uptime = absl::Hours(49)};
  s.memory = {.policy = "s3-fifo",
              .limit_bytes = uint64_t{3} << 29,
              .used_bytes = 1000,
              .entries_bytes = 700,
              .table_bytes = 200,
              .overhead_bytes = 100,
              .log_bytes = 5000,
              .free_bytes = 11,
              .storage_bytes = 2048,
              .staging_bytes = 12,
              .forwarding_bytes = 13,
              .total_bytes = 8194,
              .unfreed_values = 3,
              .unfreed_bytes = 300'000,
              .freed_values = 12,
              .fragmentation = 1.066};
  s.operations = {{.name = "get",
                   .calls = 1000,
                   .timed = 8,
                   .mean = absl::Nanoseconds(250),
                   .p50 = absl::Nanoseconds(200),
                   .p99 = absl::Nanoseconds(900),
                   .p999 = absl::Microseconds(2),
                   .max = absl::Microseconds(2),
                   .buckets = {{absl::Nanoseconds(200), 3},
                               {absl::Nanoseconds(208), 2},
                               {absl::Nanoseconds(928), 2},
                               {absl::Nanoseconds(2048), 1}}},
                  {.name = "set", .calls = 1}};
  s.keyspaces = {{.database = 0, .keys = 10, .expires = 2}, {.database = 7, .keys = 1}};
  s.tasks = {{.what = "backup",
              .keys = 50,
              .total = 200,
              .bytes = 5000,
              .total_bytes = 20'000,
              .keys_per_second = 25,
              .bytes_per_second = 2500,
              .eta = absl::Seconds(6)},
             {.what = "flush", .keys = 3}};
  s.slow_log = {{.id = 8,
                 .ended = absl::FromUnixSeconds(1700000000),
                 .took = absl::Milliseconds(12),
                 .operation = "set",
                 .key = "a\n\"b\"",
                 .key_bytes = 5,
                 .value_bytes = 9}};
  s.forwarding = {.sent = 20,
                  .retried = 3,
                  .deduplicated = 2,
                  .refused = 1,
                  .unknown = 4,
                  .in_flight = 5,
                  .waiting = 6,
                  .received = 70,
                  .duplicates = 7};
  s.watchers = {{.index = 100, .behind = 20, .gaps = 1}};
  s.hot_keys = {{.database = 1, .key = "h", .share = 0.25, .max_share = 0.26}};
  s.big_keys = {{.key = "b", .bytes = 1 << 20}};
  s.caches = {{.name = "pages",
               .hits = 80,
               .stale_hits = 5,
               .misses = 15,
               .loads = 12,
               .load_errors = 2,
               .load_time = absl::Milliseconds(1500),
               .undelivered_invalidations = 1},
              {.name = "\"\xff"}};
  static_cast<CacheDiagnostics&>(s.caches[0]) = {.dropped_fills = 3,
                                                 .pending_fills = 4,
                                                 .pending_bytes = 400,
                                                 .misses_unconfirmed = 1,
                                                 .misses_cleared = 2,
                                                 .misses_other_tags = 3,
                                                 .misses_slow_load = 4,
                                                 .misses_no_room = 5,
                                                 .decodes = 6,
                                                 .object_bytes = 700,
                                                 .oversized_fills = 7,
                                                 .uncacheable_loads = 8,
                                                 .misses_expired = 9,
                                                 .misses_other_version = 10,
                                                 .misses_rejected = 11};
  s.stored_caches = {{"pages", 6, 600, 12, 3, 2}};
  s.cache_entries = 6;
  return s;
}

TEST(Info, ReportsAllOfAMaster) {
  EXPECT_EQ(InfoText(Master()), R"(# Server
vigil_version:0.2.0
process_id:4711
group:orders
node_id:a
address:127.0.0.1:7001
tcp_port:7001
uptime_in_seconds:176400
uptime_in_days:2

# Memory
used_memory:1000
used_memory_human:1000B
used_memory_dataset:700
used_memory_table:200
log_memory:5000
free_memory:11
storage_memory:2048
staging_memory:12
forwarding_memory:13
total_memory:8194
total_memory_human:8.00K
lazyfree_pending_objects:3
lazyfree_pending_bytes:300000
lazyfreed_objects:12
maxmemory:1610612736
maxmemory_human:1.50G
maxmemory_policy:s3-fifo
used_memory_overhead:300
allocator_frag_ratio:1.07

# Persistence
loading:0
persistent:1
last_index:120
persisted_index:119
durable_index:110
log_first_index_in_memory:40
state_disk_bytes:5000
log_disk_bytes:6000
checkpoint_index:100
rdb_changes_since_last_save:20
aof_last_write_status:ok
aof_buffer_length:4096
task0:what=backup,keys=50,total=200,bytes=5000,total_bytes=20000,keys_per_sec=25,bytes_per_sec=2500,eta_seconds=6
task1:what=flush,keys=3,bytes=0,keys_per_sec=0,bytes_per_sec=0

# Stats
total_commands_processed:1001
keyspace_hits:90
keyspace_misses:10
failed_logins:0
dropped_log_lines:0
callback_exceptions:0
expired_keys:4
evicted_keys:5
waiting_writes:2
delayed_writes:7
delayed_writes_usec:30000
deferred_fill_batches:0
full_syncs_taken:0
full_syncs_resumed:0
rewinds_taken:0
repairs:0
dropped_writes:0
dropped_bytes:0
dropped_records_unread:0

# Replication
role:master
connected_slaves:1
slave0:ip=127.0.0.1,port=7002,state=online,offset=119,lag=0,name=b,records_behind=1,kind=member,in_sync=1
slave1:ip=[::1],port=7003,state=offline,offset=0,lag=0,name=c,records_behind=120,kind=member,in_sync=0
member_kind:member
members_version:0
master_replid:00000000000000ff
master_repl_offset:120
epoch:3
commit_index:118
missing_records:0
min_slaves_good_slaves:1
unreplicated_operations:2
unreplicated_bytes:80
unreplicated_age_ms:7
in_sync:0
refuses_reads:0
group_protocol:0
newest_protocol:0
failover_state:none
default_ack:memory
failover_mode:strict

# Forwarding
forwarded_writes:20
forwarded_writes_retried:3
forwarded_writes_deduplicated:2
forwarded_writes_refused:1
forwarded_writes_unknown:4
forwarded_writes_in_flight:5
forwarded_writes_waiting:6
forwarded_writes_received:70
forwarded_writes_duplicates:7

# Sentinel
sentinel_masters:1
sentinel_tilt:0
master0:name=orders,status=ok,address=127.0.0.1:7001,slaves=2,sentinels=3
member0:name=b,ip=127.0.0.1,port=7002,role=slave,status=ok,last-ok-ping-reply=40
member1:name=c,ip=[::1],port=7003,role=slave,status=sdown,last-ok-ping-reply=9000

# Watchers
watcher0:index=100,records_behind=20,gaps=1

# Errorstats
errorstat_OOM:count=1
errorstat_NOREPLICAS:count=4
errorstat_READONLY:count=6
errorstat_LOGFULL:count=2

# Commandstats
cmdstat_get:calls=1000,usec=250,usec_per_call=0.250,timed=8
cmdstat_set:calls=1

# Latencystats
latency_percentiles_usec_get:p50=0.200,p99=0.900,p99.9=2.000,max=2.000

# Latencyhistogram
latency_histogram_usec_get:0.256=5,1.024=7,2.048=8

# Keyspace
db0:keys=10,expires=2
db7:keys=1,expires=0

# Caches
cache_entries:6
confirmed:0
cache0:hits=80,stale_hits=5,misses=15,loads=12,load_errors=2,load_usec=1500000,dropped_fills=3,pending_fills=4,pending_bytes=400,undelivered_invalidations=1,misses_unconfirmed=1,misses_cleared=2,misses_other_tags=3,misses_slow_load=4,misses_no_room=5,decodes=6,object_bytes=700,oversized_fills=7,uncacheable_loads=8,misses_expired=9,misses_other_version=10,misses_rejected=11,name="pages"
cache1:hits=0,stale_hits=0,misses=0,loads=0,load_errors=0,load_usec=0,dropped_fills=0,pending_fills=0,pending_bytes=0,undelivered_invalidations=0,misses_unconfirmed=0,misses_cleared=0,misses_other_tags=0,misses_slow_load=0,misses_no_room=0,decodes=0,object_bytes=0,oversized_fills=0,uncacheable_loads=0,misses_expired=0,misses_other_version=0,misses_rejected=0,name="\"\xff"
stored_cache0:entries=6,bytes=600,evictions=12,open_intents=3,unfinished_intents=2,name="pages"

# Slowlog
slow8:time=1700000000,usec=12000,command=set,key_bytes=5,value_bytes=9,key="a\n\"b\""

# Hotkeys
hot0:db=1,share=0.2500,max_share=0.2600,key="h"

# Bigkeys
big0:db=0,bytes=1048576,key="b"
)");
}

TEST(Info, ReportsAReplicasMasterAndItsLink) {
  NodeStatus s = Master();
  s.role.role = NodeRole::kReplica;
  s.replicas.clear();
  s.linked = true;
  s.syncing = true;
  s.chained = true;
  s.lag = 30;
  s.failover.clear();
  s.refusal = "it lost its identity";
  s.kind = MemberKind::kReadReplica;
  s.members = {{"a", "127.0.0.1:7001", MemberKind::kMember},
               {"b", "127.0.0.1:7002", MemberKind::kReadReplica}};
  s.members_version = 4;
  s.members_change = "committing";
  EXPECT_EQ(InfoText(s, "replication"), R"(# Replication
role:slave
master_name:a
master_host:127.0.0.1
master_port:7001
master_link_status:up
master_sync_in_progress:1
chained:1
slave_repl_offset:120
records_behind_master:30
connected_slaves:0
member_kind:read_replica
members_version:4
group_member0:name=a,address=127.0.0.1:7001,kind=member
group_member1:name=b,address=127.0.0.1:7002,kind=read_replica
members_change:committing
master_replid:00000000000000ff
master_repl_offset:150
epoch:3
commit_index:118
in_sync:0
refuses_reads:0
group_protocol:0
newest_protocol:0
default_ack:memory
failover_mode:strict
master_refusal:it lost its identity
)");
}

TEST(Info, SaysWhoIsMasterAndWhetherItIsDown) {
  NodeStatus s;
  s.server.group = "orders";
  s.role = {.master = "b", .master_address = "127.0.0.1:7002"};
  s.peers = {{.name = "b",
              .address = "127.0.0.1:7002",
              .sdown = true,
              .refusal = "it has\nanother secret"}};
  EXPECT_EQ(InfoText(s, "sentinel"), R"(# Sentinel
sentinel_masters:1
sentinel_tilt:0
master0:name=orders,status=sdown,address=127.0.0.1:7002,slaves=1,sentinels=2
member0:name=b,ip=127.0.0.1,port=7002,role=master,status=sdown,last-ok-ping-reply=0
member0_refusal:it has\nanother secret
)");
}

TEST(Info, TheLastBucketOfAHistogramMayHaveNoEnd) {
  NodeStatus s;
  s.operations = {
      {.name = "get", .buckets = {{absl::Nanoseconds(2), 1}, {absl::InfiniteDuration(), 2}}}};
  EXPECT_EQ(InfoText(s, "latencyhistogram"), R"(# Latencyhistogram
latency_histogram_usec_get:0.002=1,inf=3
)");
}

TEST(Info, SaysThatItIsLoadingWhileTheDataAreNotInMemory) {
  NodeStatus s;
  s.loading = true;
  EXPECT_NE(InfoText(s, "persistence").find("loading:1\n"), std::string::npos);
}

TEST(Info, SaysNothingOfADiskThatIsNotThereAndErrOfOneThatFailed) {
  NodeStatus s;
  EXPECT_EQ(InfoText(s, "PERSISTENCE"), R"(# Persistence
loading:0
persistent:0
last_index:0
persisted_index:0
durable_index:0
log_first_index_in_memory:0
state_disk_bytes:0
log_disk_bytes:0
)");
  s.persistent = true;
  s.health = absl::InternalError("the disk failed");
  EXPECT_NE(InfoText(s, "Persistence")
                .find("aof_last_write_status:err\n"
                      "aof_last_write_error:the disk failed\n"),
            std::string::npos);
}

TEST(Info, AnUnknownSectionIsEmpty) { EXPECT_EQ(InfoText(Master(), "clients"), ""); }

TEST(Info, TheFieldsOfASectionAreItsLines) {
  const auto fields = InfoFields(Master(), "KEYSPACE");
  ASSERT_EQ(fields.size(), 2u);
  EXPECT_EQ(fields[1].name, "db7");
  EXPECT_EQ(fields[1].value, "keys=1,expires=0");
}

// Prometheus refuses a text in which a metric begins twice.
TEST(Metrics, EachHasOneHeading) {
  std::set<std::string> headings;
  std::istringstream text(Metrics(Master()));
  for (std::string line; std::getline(text, line);) {
    if (!line.starts_with("# TYPE")) continue;
    EXPECT_TRUE(headings.insert(line).second) << line;
  }
  EXPECT_TRUE(headings.contains("# TYPE vigil_unreplicated_bytes gauge"));
  EXPECT_FALSE(headings.contains("# TYPE vigil_replication_linked gauge"));
}

TEST(Metrics, HaveBaseUnitsAndCumulativeBuckets) {
  NodeStatus s = Master();
  s.operations[0].total = absl::Microseconds(2);
  const std::string text = Metrics(s);
  for (const char* part :
       {"# TYPE vigil_master gauge\nvigil_master{group=\"orders\",node=\"a\"} "
        "1\n",
        "vigil_unreplicated_age_seconds{group=\"orders\",node=\"a\"} 0.007\n",
        "vigil_peer_up{group=\"orders\",node=\"a\",peer=\"c\"} 0\n", "reason=\"replicas\"} 4\n",
        "operation=\"get\",le=\"2.56e-07\"} 5\n", "operation=\"get\",le=\"1.024e-06\"} 7\n",
        "operation=\"get\",le=\"+Inf\"} 8\n",
        "_sum{group=\"orders\",node=\"a\",operation=\"get\"} 2e-06\n"}) {
    EXPECT_NE(text.find(part), std::string::npos) << part << text;
  }
}

TEST(Metrics, OfACacheHaveItsEscapedNameAsALabel) {
  NodeStatus s = Master();
  s.server.group.clear();
  const std::string text = Metrics(s);
  for (const std::string line : {R"(entries 6)",
                                 R"(requests_total{result="hit",cache="pages"} 80)",
                                 R"(requests_total{result="stale_hit",cache="pages"} 5)",
                                 R"(requests_total{result="miss",cache="pages"} 15)",
                                 R"(load_duration_seconds_sum{cache="pages"} 1.5)",
                                 R"(load_duration_seconds_count{cache="pages"} 12)",
                                 R"(load_errors_total{cache="pages"} 2)",
                                 R"(misses_total{cause="expired",cache="pages"} 9)",
                                 R"(misses_total{cause="other_version",cache="pages"} 10)",
                                 R"(misses_total{cause="rejected",cache="pages"} 11)",
                                 R"(stored_entries{cache="pages"} 6)",
                                 R"(stored_bytes{cache="pages"} 600)",
                                 R"(evictions_total{cache="pages"} 12)",
                                 R"(decodes_total{cache="pages"} 6)",
                                 R"(object_bytes{cache="pages"} 700)",
                                 R"(oversized_fills_total{cache="pages"} 7)",
                                 R"(uncacheable_loads_total{cache="pages"} 8)",
                                 R"(open_intents{cache="pages"} 3)",
                                 R"(unfinished_intents_total{cache="pages"} 2)",
                                 R"(dropped_fills_total{cache="pages"} 3)",
                                 R"(pending_fills{cache="pages"} 4)",
                                 R"(pending_bytes{cache="pages"} 400)",
                                 R"(undelivered_invalidations{cache="pages"} 1)",
                                 R"(pending_fills{cache="\\\"\\xff"} 0)"}) {
    EXPECT_NE(text.find("\nvigil_cache_" + line + "\n"), std::string::npos) << line;
  }
}

TEST(Metrics, OfSeveralStoresShareEachHeaderAndDifferInALabel) {
  const std::string text = Metrics({NodeStatus(), NodeStatus(), Master()});
  const std::string type = "# TYPE vigil_master gauge\n";
  EXPECT_EQ(text.find(type), text.rfind(type));
  EXPECT_NE(text.find(type + R"(vigil_master{store="0"} 0
vigil_master{store="1"} 0
vigil_master{store="2",group="orders",node="a"} 1
)"),
            std::string::npos)
      << text;
}

TEST(Metrics, HaveTheIdentityOfTheGroupAsALabel) {
  NodeStatus s = Master();
  s.group_id = "7-1";
  EXPECT_NE(Metrics(s).find(R"(master{group="orders",group_id="7-1",node="a"})"),
            std::string::npos);
}

TEST(Metrics, SayWhoHoldsBackAnUpgrade) {
  NodeStatus s = Master();
  s.upgrade_holds = {{"c", UpgradeHold::Cause::kNotConnected}};
  EXPECT_NE(Metrics(s).find(R"(vigil_upgrade_held{group="orders",node="a",)"
                            R"(peer="c",cause="not_connected"} 1)"),
            std::string::npos);
}

TEST(Metrics, CountCopiesAndTellAHandoverFromAFailure) {
  NodeStatus s = Master();
  const auto has = [&](const std::string& name, const std::string& value) {
    return Metrics(s).find("\nvigil_" + name + R"({group="orders",node="a"} )" + value + "\n") !=
           std::string::npos;
  };
  EXPECT_TRUE(has("copies", "2")) << "c is not linked";
  s.last_failover = {
      .epoch = 3, .old_master = "b", .new_master = "a", .cause = "master b down (timeout)"};
  EXPECT_TRUE(has("unplanned_failover_epoch", "3"));
  s.last_failover->cause = "master b hands over (shutdown)";
  EXPECT_TRUE(has("unplanned_failover_epoch", "0"));
  s.memory.policy = "volatile-lru";
  EXPECT_TRUE(has("memory_evicts", "0"));
  s.memory.policy = "s3-fifo";
  EXPECT_TRUE(has("memory_evicts", "1"));
  s.memory.policy = "cache-entries";
  s.cache_entries = 0;
  EXPECT_TRUE(has("memory_evicts", "0"));
  s.cache_entries = 1;
  EXPECT_TRUE(has("memory_evicts", "1"));
}

TEST(Metrics, GiveCertificatesAndBackupsAsTimestampsWhereTheyApply) {
  NodeStatus s;
  EXPECT_EQ(Metrics(s).find("timestamp"), std::string::npos);
  const auto has = [&](const char* line) { return Metrics(s).find(line) != std::string::npos; };
  s.persistent = true;
  EXPECT_TRUE(has("\nvigil_last_backup_timestamp_seconds 0\n"));
  s.last_backup = absl::FromUnixSeconds(1'800'000'000);
  s.certificate_expiry = absl::FromUnixSeconds(5'000'000'000);
  EXPECT_TRUE(has("\nvigil_last_backup_timestamp_seconds 1800000000\n"));
  EXPECT_TRUE(has("\nvigil_certificate_expiry_timestamp_seconds 5000000000\n"));
}

TEST(Metrics, OfAPrivateStoreHaveNoGroupAndEscapeTheirLabels) {
  NodeStatus s;
  s.server.version = "a\"\\\n";
  const std::string text = Metrics(s);
  EXPECT_NE(text.find("\nvigil_keys 0\n"), std::string::npos);
  EXPECT_NE(text.find(R"({version="a\"\\\n"} 1)"), std::string::npos);
  EXPECT_EQ(text.find("sentinel"), std::string::npos);
}

TEST(FailoverReport, ReadsAsText) {
  EXPECT_EQ(ToString(FailoverReport{.epoch = 2,
                                    .leader = "c",
                                    .old_master = "a",
                                    .new_master = "b",
                                    .ended = absl::FromUnixMillis(1500),
                                    .took = absl::Microseconds(4321),
                                    .cause = "master a down",
                                    .candidates = {{"a", 1, 9, 100, "is down"}, {"b", 1, 8, 50}},
                                    .steps = {"chosen b"}}),
            R"(epoch 2: b became master in place of a
  when:  1970-01-01 00:00:01.500 UTC, led by c, in 4.3ms
  cause: master a down
  node:  a at position 1/9, priority 100: is down
  node:  b at position 1/8, priority 50: can be promoted
  step:  chosen b
)");
}

}  // namespace
}  // namespace vigil
