#!/usr/bin/env python3
"""A rule that finds nothing proves nothing: each finds the violation seeded here, at its
line, and says nothing about a clean tree."""

import pathlib
import shutil
import tempfile
import unittest

import tidy

# rule: [(file, text, line of the violation)]
SEEDED = {
    "one-definition": [("engine/log/log.h", "class Log {};\nstruct Log {};\n", 2),
                       ("sentinel/protocol/step.h",
                        "namespace a {\nclass Step {};\n}\nnamespace b {\nclass Step {};\n}\n", 5)],
    "include-direction": [
        ("engine/log/log.h", '#include "engine/record/record.h"\n#include "replication/protocol/member.h"\n', 2),
        ("sentinel/step.cc", '#include "vigil/node.h"\n', 1),
        ("proto/extra.h", '#include "engine/log/log.h"\n', 1),
        ("vigil/node.cc", '#include "tests/fake.h"\n', 1),
        ("engine/log/log.cc", '  #  include "examples/hello/hello.h"\n', 1),
        ("vigil/redis/net/server.cc", '#include "engine/record/record.h"\n', 1),
        ("vigil/server/main.cc", '#include "vigil/internal/node/node_impl.h"\n', 1),
        ("vigil/cli/main.cc", '#include "replication/dns/address.h"\n', 1),
    ],
    "leaf-header": [
        ("vigil/reason.h", '#include "vigil/duration.h"\n#include "vigil/node.h"\n', 2),
        ("vigil/reason.h", '#include "engine/concurrency/clock.h"\n', 1),
    ],
    "folder-order": [
        ("engine/record/hash.h", '#include "engine/keyspace/cell.h"\n', 1),
        ("engine/log/log.cc", '\n#include "engine/engine.h"\n', 2),
        ("engine/rocksdb/wal/manifest.cc", '#include "engine/rocksdb/open.h"\n', 1),
        ("engine/attic/things.h", "", 1),
    ],
    "edge-include": [
        ("engine/storage.cc", "\n#include <rocksdb/db.h>\n", 2),
        ("engine/grpc_storage.cc", '#include "rocksdb/db.h"\n', 1),
        ("replication/auth/authentication.cc", "#include <openssl/hmac.h>\n", 1),
        ("vigil/node.cc", "#include <grpcpp/grpcpp.h>\n", 1),
        ("replication/rpc/wire.cc", "#include <grpcpp/grpcpp.h>\n", 1),
        ("replication/replicator.cc", '#include "proto/replication.pb.h"\n', 1),
        ("sentinel/vote.h", "#include <google/protobuf/message.h>\n", 1),
    ],
    "pure-core": [
        ("engine/keyspace/shard.h", "\n\nclass K { Mutex mu_; };\n", 3),
        ("sentinel/protocol/step.h", "#include <thread>\n", 1),
        ("sentinel/protocol/step.h", '#include "engine/concurrency/mutex.h"\n', 1),
        ("sentinel/protocol/step.h", '#include "replication/rpc/grpc_replication.h"\n', 1),
        ("replication/core.h", '#include "replication/auth/openssl_certificate.h"\n', 1),
        ("sentinel/step.cc", "auto t = absl::Now();\n", 1),
        ("sentinel/step.cc", "auto t = std::chrono::steady_clock::now();\n", 1),
        ("sentinel/step.cc", "/* a\n comment */ long t = time(nullptr);\n", 2),
        ("sentinel/protocol/step.h", "Step(const Clock& clock);\n", 1),
        ("replication/core.cc", "int r = rand();\n", 1),
        ("replication/core.cc", "uint64_t id = RandomFromSystem();\n", 1),
        ("replication/core.cc", "std::ofstream out;\n", 1),
        ("replication/core.cc", "int fd = ::open(path, 0);\n", 1),
    ],
    "library-manners": [
        ("engine/log/log.cc", "std::unordered_set<std::string_view> seen;\n", 1),
        ("vigil/node.cc", "std::mutex mu;\n", 1),
        ("replication/rpc/grpc_replication.cc", "absl::Mutex mu;\n", 1),
        ("vigil/node.cc", "std::thread t;\n", 1),
        ("vigil/node.cc", 'void F() {\n  std::cerr << "x";\n}\n', 2),
        ("vigil/node.cc", "if (fork() == 0) return;\n", 1),
        ("vigil/node.cc", "syscall(SYS_sched_setattr, 0, &own, 0);\n", 1),
        ("vigil/redis/net/server.cc", "const std::lock_guard lock(mu);\n", 1),
        ("vigil/redis/net/server.cc", "exit(1);\n", 1),
        ("vigil/server/main.cc", "std::mutex mu;\n", 1),
        ("vigil/cli/main.cc", "std::jthread t;\n", 1),
    ],
    "public-header": [
        ("vigil/node.h", "struct TagOptions {\n  std::vector<int> tags = {};\n};\n", 2),
        ("vigil/private.h", "", 1),
        ("vigil/node.h", "\nstruct GetOptions {\n  std::string_view prefix = {};\n};\n", 3),
        ("vigil/node.h", "\n  enum Level { kLow };\n", 2),
        ("vigil/node.h", "\nstruct GetOptions {\n  std::string prefix;\n};\n", 3),
        ("vigil/node.h", "\nnamespace vigil {}\n", 2),
        ("vigil/node.h", '#include "engine/engine.h"\n', 1),
        ("vigil/options.h", "#include <grpcpp/grpcpp.h>\n", 1),
        ("vigil/options.h", '#include "absl/container/flat_hash_map.h"\n', 1),
        ("vigil/options.h", '#include "proto/replication.pb.h"\n', 1),
    ],
    "unfinished": [
        ("engine/log/log.cc", "\n// TODO: later\n", 2),
        ("README.md", "FIXME\n", 1),
        ("tests/run", "# XXX\n", 1),
        ("engine/CMakeLists.txt", "# HACK\n", 1),
    ],
    "disabled-test": [
        ("tests/engine/log/log_test.cc", "TEST(Log, DISABLED_Appends) {}\n", 1),
        ("tests/cluster/kill_test.cc", "if (!root)\n  GTEST_SKIP();\n", 2),
        ("tests/cluster/kill_test.cc", 'void F() { GTEST_SKIP() << "flaky"; }\n', 1),
    ],
    "thread-name": [
        ("engine/log/log_writer.cc", '\nthread_ = Thread("vigil-nobody", [] {});\n', 2),
        ("engine/log/log_writer.cc", 'thread_ = Thread("vigil-much_too_long", [] {});\n', 1),
        ("engine/log/log_writer.cc", 'thread_ = Thread("vigil-no-body", [] {});\n', 1),
    ],
    "comma-in-return": [
        ("vigil/node.cc", "\nif (!ok) return done(a, b), Result<A, B>{};\n", 2),
        ("tests/engine/log/log_test.cc", "return F([] {\n  return a < b, c > d;\n});\n", 2),
    ],
    "broken-link": [
        ("README.md", "\n[fine](docs/guide.md), [gone](docs/manual.md)\n", 2),
        ("docs/operations.md", "[reads](guide.md#reads)\n", 1),
        ("docs/operations.md", "# Backups\n[below](#restoring)\n", 2),
    ],
    "missing-regression-test": [
        ("tests/regressions.md", f"| Bug | Test |\n|---|---|\n| A bug | {names} |\n", 3)
        for names in ["`Log.Append`", "`Ring.Appends...`", "`Log.Appends`, `.Gone...`", "`Log.Dropped`",
                      "`Ports.test_gone`", "`gone_test.py`", "the same"]],
    "sleep-in-unit-test": [
        ("tests/engine/log/log_test.cc", "\nstd::this_thread::sleep_for(x);\n", 2),
        ("tests/sentinel/step_test.cc", "absl::SleepFor(x);\n", 1),
        ("tests/vigil/node_test.cc", "usleep(1);\n", 1),
        ("tests/vigil/node_test.cc", "sleep(1);\n", 1),
        ("tests/vigil/node_test.cc", "process->Sleep(x);\n", 1),
        ("tests/support/group.h", "absl::SleepFor(x);\n", 1),
        ("tests/cluster/demo_parts_test.cc", "absl::SleepFor(x);\n", 1),
    ],
}

# Looks like a violation and is none.
CLEAN = {
    "docs/guide.md": ("## What `Set` means\n[a](#what-set-means) [b](../vigil) [c](https://c.org)\n"
                      "[](int n) {}; [&]() {};\n"),
    "vigil/vigil.h": ('#include "vigil/node.h"\n#include "vigil/options.h"\n'
                      '#include "vigil/reason.h"\n'),
    "vigil/reason.h": '#include "absl/status/status.h"\n#include "vigil/duration.h"\n',
    "engine/record/entry.h": '#include "vigil/reason.h"\n',
    "vigil/node.h": '#include <string>\n\n#include "absl/status/statusor.h"\n',
    "vigil/options.h": '#include "absl/time/time.h"\n',
    "vigil/README.md": "| `vigil-flush` | engine | `vigil-much_too_long` |\n",
    "vigil/internal/watch/roles.cc": 'std::thread::id caller;\nauto t = Thread("vigil-flush", f);\n',
    "vigil/internal/node/front_door.h": '#include "engine/engine.h"\n#include "sentinel/monitor.h"\n',
    "vigil/redis/pubsub/channels.h": ('#include "engine/concurrency/mutex.h"\n'
                                      '#include "engine/record/glob.h"\n'),
    "vigil/cli/terminal.cc": '#include "engine/concurrency/thread.h"\nstd::cout << 1; exit(1);\n',
    "engine/record/page.cc": "return std::pair<int, A<B, C>>{F(a, b), [a, b] { int c, d; }};\n",
    "engine/rocksdb/storage.cc": "#include <rocksdb/db.h>\n",
    "engine/concurrency/mutex.h": "#include <mutex>\nstd::mutex mu_;\n",
    "engine/concurrency/clock.h": "class SystemClock {};\n",
    "engine/keyspace/shard.cc": ('#include "engine/concurrency/clock.h"\n// std::mutex, absl::Now()\n'
                           'auto s = "rand() std::thread";\nint n = 1\'000; char c = \'"\';\n'
                           "Time expiry_time(const Entry& e); auto t = e.time();\n"),
    "replication/rpc/wire.h": '#include "proto/replication.pb.h"\n',
    "replication/rpc/grpc_replication.cc": ('#include "proto/replication.pb.h"\n'
                                        'char kPass[] = "vigil-pass-bin";\n'),
    "tests/cluster/kill_test.cc": '#include "vigil/node.h"\nabsl::SleepFor(x);\n',
    "tests/cluster/root_test.cc": 'if (auto s = Enter(); !s.ok())\n  GTEST_SKIP() << s;\n',
    "tests/engine/append_test.cc": "TEST_F(Log,\n       Appends) {}\n// TEST(Log, Dropped) {}\n",
    "tests/cluster/ports_test.py": "class Ports:\n    def test_one(self): pass\n",
    "tests/regressions.md": ("| Bug | Test |\n|---|---|\n| `Get` hung | `Log.App...`, `.Appends` |\n"
                             "| A bug | `Ports.test_one`, `Log`, `cluster/ports_test.py` |\n"),
    "tests/support/nodes.h": "absl::SleepFor(x);\n",
    "tests/engine/rocksdb_test.cc": "#include <rocksdb/db.h>\n",
}


class TidyTest(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.root)
        for path, text in CLEAN.items():
            self.write(path, text)

    def write(self, path, text):
        file = self.root / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text, encoding="utf-8")

    def test_clean_tree_is_tidy(self):
        self.assertEqual(tidy.check(self.root), [])

    def test_every_rule_has_a_seeded_violation(self):
        rules = [rule.__name__.replace("_", "-") for rule in tidy.RULES]
        self.assertEqual(sorted(rules), sorted(SEEDED))

    def test_every_seeded_violation_is_found(self):
        for rule, seeds in SEEDED.items():
            for path, text, line in seeds:
                with self.subTest(rule=rule, path=path, text=text):
                    self.write(path, text)
                    found = [":".join(violation.split(":", 3)[:3])
                             for violation in tidy.check(self.root)]
                    self.assertIn(f"{path}:{line}: {rule}", found)
                    if path in CLEAN:
                        self.write(path, CLEAN[path])
                    else:
                        (self.root / path).unlink()

    def test_shell_without_a_file_is_stale(self):
        stale = "\n".join(tidy.stale_shells(self.root))
        self.assertIn("engine/concurrency/thread", stale)
        self.assertNotIn("engine/concurrency/mutex", stale)


if __name__ == "__main__":
    unittest.main()
