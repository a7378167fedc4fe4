"""For each rule of vigil/package/monitoring/alerts.yml, a case in which it fires and some in which it must not."""

import json
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

RULES = pathlib.Path(__file__).resolve().parents[2] / "vigil/package/monitoring/alerts.yml"
STEPS = 60  # each series has a value a minute, in promtool's notation; the rules are asked at the end
ALWAYS, NEVER = "1x60", "0x60"
JUST_NOW = "0x59 1"

# alert: (the series with which it fires, series with which it must not, ...). A name may have labels.
CASES = {
    "NoMaster": ({"master": NEVER}, {"master": NEVER, "master node=b": ALWAYS}, {"master": "1x59 0"},
                 # During an upgrade, only some nodes have the label.
                 {"master group_id=1": NEVER, "master node=b": ALWAYS},
                 {"master group_id=1": ALWAYS, "master node=b": NEVER}),
    "TwoMasters": ({"master": ALWAYS, "master node=b": ALWAYS},
                   {"master": ALWAYS, "master node=b": JUST_NOW},
                   {"master": ALWAYS, "master node=b group=other": ALWAYS}),
    # The group has shrunk to one member long ago, so no peer is missed.
    "OnlyOneCopy": ({"copies": "3 1x59"}, {"copies": "2x60"}, {"copies": "3x57 1x2"}),
    "NotWritable": ({"writable": NEVER}, {"writable": "1x59 0"}),
    "NoPromotableReplica": ({"master": ALWAYS, "members": "3x60", "promotable_members": NEVER},
                            {"master": ALWAYS, "members": "3x60", "promotable_members": ALWAYS},
                            {"master": ALWAYS, "members": ALWAYS, "promotable_members": NEVER}),
    "SentinelsMissing": ({"master": ALWAYS, "witnesses": "3x50 0x9", "witnesses_needed": "2x50 1x9"},
                         {"master": ALWAYS, "witnesses": "2x57 0x2", "witnesses_needed": "2x60"},
                         {"master": NEVER, "witnesses": NEVER, "witnesses_needed": ALWAYS},
                         {"master": ALWAYS}),
    "PeerDown": ({"peer_up peer=b": NEVER}, {"peer_up peer=b": "1x57 0x2", "peer_refused peer=b": NEVER}),
    "StorageUnhealthy": ({"storage_healthy": NEVER}, {"storage_healthy": ALWAYS}),
    "ReplicaNotLinked": ({"replication_linked": NEVER}, {"replication_linked": "1x57 0x2"}),
    "UnreplicatedWrites": ({"unreplicated_age_seconds": "9x60"}, {"unreplicated_age_seconds": ALWAYS}),
    "RefusedWrites": ({"refused_writes_total reason=memory": "0+1x60"},
                      {"refused_writes_total reason=not_master": "0+1x60"},
                      {"refused_writes_total reason=memory": "7x60"}),
    # The pod has returned with a new address, and has counted its losses before the first scrape.
    "LostWrites": ({"dropped_writes_total instance=old": "0x50 stale", "dropped_writes_total instance=new": "_x55 7x5"},
                   {"dropped_writes_total": "0 7x59"},
                   {"dropped_writes_total": "0x55 7x4", "cache_node_restarts_total": NEVER},
                   {"dropped_writes_total": "_x55 0x5"}),
    "FrequentFailovers": ({"unplanned_failover_epoch": "2x14 3x14 4x14 5x15"},
                          # One failure, and then two rolling deploys.
                          {"unplanned_failover_epoch": "2x10 0x49", "epoch": "2x10 3+1x6 9x42"},
                          # A node that restarts knows nothing, or an older epoch.
                          {"unplanned_failover_epoch": "5x10 _x9 5x10 _x9 5x20", "unplanned_failover_epoch node=b": "5x60"}),
    "CopiesDiffer": ({"differing_copies": JUST_NOW}, {"differing_copies": "1x30 0x29"}),
    "Repaired": ({"repairs_total": JUST_NOW}, {"repairs_total": ALWAYS}),
    "MemoryNearlyFull": ({"memory_used_bytes": "95x60", "memory_limit_bytes": "100x60", "memory_evicts": NEVER},
                         {"memory_used_bytes": "95x60", "memory_limit_bytes": "100x60", "memory_evicts": ALWAYS},
                         {"memory_used_bytes": "95x60", "memory_limit_bytes": NEVER, "memory_evicts": NEVER}),
    "DeadLetters": ({"queue_jobs queue=q state=dead": JUST_NOW},
                    {"queue_jobs queue=q state=dead": NEVER, "queue_jobs queue=q state=ready": ALWAYS}),
    "NodeUnconfirmed": ({"confirmed": "1x57 0x2"}, {"confirmed": "1x59 0"}, {"confirmed": JUST_NOW}),
    "CacheNodeWithoutGroup": ({"confirmed": "1x57 0x2", "cache_node_restarts_total": NEVER},
                              {"confirmed": "1x59 0", "cache_node_restarts_total": NEVER},
                              {"confirmed": NEVER},  # an ordinary node
                              {"confirmed group_id=1": NEVER, "cache_node_restarts_total group_id=1": NEVER}),
    "CacheNodeStartsOver": ({f"cache_node_{counter}_total node=n{i}": f"_x{56 + i} {value} stale"
                             for i in range(4) for counter, value in (("restarts", i), ("merges", 0))},
                            {"cache_node_restarts_total": "0x55 1x4", "cache_node_merges_total": "0x56 1x3"}),
    "UndeliveredInvalidations": ({"cache_undelivered_invalidations cache=c": "0x57 1x2"},
                                 {"cache_undelivered_invalidations cache=c": JUST_NOW},
                                 {"cache_undelivered_invalidations cache=c": "1x59 0"}),
}
# The same, for two groups that have one name.
NAMESAKE_CASES = {
    "NoMaster": ({"master group_id=1": NEVER, "master node=b group_id=2": ALWAYS},),
    "TwoMasters": ({"master group_id=1": ALWAYS, "master node=b group_id=2": ALWAYS},),
    "OnlyOneCopy": ({"copies group_id=1": ALWAYS, "copies node=b group_id=2": "3x60"},),
}
# The same, but with a value an hour. The rules are asked at 60 hours after the start of 1970.
HOUR = 3600
HOURLY_CASES = {
    "CertificateExpiresSoon": ({"certificate_expiry_timestamp_seconds": f"{200 * HOUR}x60"},
                               {"certificate_expiry_timestamp_seconds": f"{240 * HOUR}x60"},
                               {"certificate_expiry_timestamp_seconds": f"{200 * HOUR}x59 {2000 * HOUR}"}),
    # The node that made the backups has lost its directory, and none has been made since.
    "NoRecentBackup": ({"last_backup_timestamp_seconds": f"0x19 {20 * HOUR}x20 0x19"},
                       {"last_backup_timestamp_seconds": NEVER},
                       {"master": ALWAYS},  # without a data_dir
                       {"last_backup_timestamp_seconds": f"0 {HOUR}x50"},  # the group is gone
                       # Another node has made one since, and is down now.
                       {"last_backup_timestamp_seconds": f"0 {HOUR}x59",
                        "last_backup_timestamp_seconds node=b": f"0x39 {40 * HOUR}x10"}),
}


def selector(name):
    metric, *pairs = name.split()
    labels = {"job": "shop", "group": "shop", "node": "a"} | dict(pair.split("=") for pair in pairs)
    return f"vigil_{metric}{{" + ",".join(f'{key}="{value}"' for key, value in labels.items()) + "}"


def promtool_test(alert, series, fires, unit):
    return {"name": f"{alert} with {series}", "interval": f"1{unit}",
            "input_series": [{"series": selector(name), "values": values} for name, values in series.items()],
            "promql_expr_test": [{"expr": f'count(ALERTS{{alertname="Vigil{alert}", alertstate="firing"}}) > bool 0',
                                  "eval_time": f"{STEPS}{unit}",
                                  "exp_samples": [{"labels": "{}", "value": 1}] if fires else []}]}


class Rules(unittest.TestCase):
    def test_each_rule_has_its_cases(self):
        self.assertCountEqual(re.findall(r"alert: Vigil(\w+)", RULES.read_text()), CASES | HOURLY_CASES)

    def test_each_rule_fires_only_when_it_should(self):
        self.check(CASES, "m")
        self.check(NAMESAKE_CASES, "m")
        self.check(HOURLY_CASES, "h")

    def check(self, table, unit):
        tests = [promtool_test(alert, series, number == 0, unit)
                 for alert, cases in table.items() for number, series in enumerate(cases)]
        with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
            json.dump({"rule_files": [str(RULES)], "evaluation_interval": f"1{unit}", "tests": tests}, file)
            file.flush()
            subprocess.run(["promtool", "test", "rules", file.name], check=True)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
