"""What operators and clients hand to vigil-server and vigil-cli: files, names, jobs and removed commands.

    users_input_test.py VIGIL-SERVER [Class[.test] ...]
"""

import json
import subprocess
import urllib.request

import redis

from server_fixture import MAY_FORK, Test, cli, main, strict, votes
from deployment import until

SECRET = "0123456789abcdef"


def save_as_on_windows(path, text):
    path.write_text(text, encoding="utf-8-sig", newline="\r\n")
    return path


def log_of(server):
    return (server.folder / f"output-{server.port}.log").read_text()


class FilesFromWindows(Test):
    def test_a_configuration_its_include_its_users_and_a_secret_work(self):
        port = self.deployment.free_port()
        server = self.deployment.add(["redis.conf"], port, password="p")
        save_as_on_windows(server.folder / "redis.conf", f"timeout 100\nport {port}\ninclude more.conf\n")
        save_as_on_windows(server.folder / "more.conf", f"aclfile users\ngroup-secret {SECRET}\n")
        save_as_on_windows(server.folder / "users", "user default on >p ~* &* +@all\n")
        secret = save_as_on_windows(server.folder / "secret", SECRET + "\n\n")
        server.start().ready().redis.set("k", "v")
        self.assertEqual(cli(server, "--secret-file", secret, "get", "k").stdout, "v\n")
        server.redis.config_set("timeout", 200), server.redis.config_rewrite()
        self.assertEqual([line for line in (server.folder / "redis.conf").read_bytes().split(b"\n") if b"timeout" in line],
                         [b"timeout 200\r"])

    def test_a_sentinels_file_works(self):
        master = self.server()
        sentinel = self.sentinel(master)
        save_as_on_windows(file := sentinel.folder / "sentinel.conf", file.read_text() + "\n")
        for _ in range(2):  # The second start reads what the first has written.
            self.assertEqual(sentinel.start().ready().redis.sentinel_master("m")["port"], master.port)
            sentinel.stop()

    def test_certificates_work(self):
        key, crt = self.deployment.root / "key", self.deployment.root / "crt"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", "/CN=test", "-keyout", key, "-out", crt], check=True, capture_output=True)
        for file in key, crt:
            save_as_on_windows(file, file.read_text())
        tls = ["--tls-replication", "yes", "--tls-cert-file", crt, "--tls-key-file", key, "--tls-ca-cert-file", crt]
        master = self.server("--tls-port", port := self.deployment.free_port(), *tls).start().ready()
        replica = self.server("--tls-port", self.deployment.free_port(), *tls, "--replicaof", "127.0.0.1", port)
        master.redis.set("k", "v"), replica.start().ready()
        until(lambda: replica.redis.get("k") == "v")

    def test_the_error_for_utf_16_names_the_cause(self):
        server = self.deployment.add(["redis.conf"], self.deployment.free_port())
        (file := server.folder / "redis.conf").write_text("port 1\n", encoding="utf-16")
        self.assertEqual(server.start().wait(), 1)
        for said in log_of(server), cli(server, "--secret-file", file, "status").stderr:
            self.assertIn("redis.conf is in UTF-16", said)


def with_queues(server):
    """Starts `server` in strict mode, which queues need."""
    strict([server])
    server.start().ready()
    until(lambda: server.redis.set("order", 7))
    return server


class Names(Test):
    def test_text_stays_text_and_control_characters_are_escaped(self):
        server = self.server("--metrics-port", metrics := self.deployment.free_port(), "--slowlog-log-slower-than", "0")
        name, escaped = "café\u009b\u202e", r"café\xc2\x9b\xe2\x80\xae"
        with_queues(server).redis.set(name, "v")
        server.redis.execute_command("QUEUE.PUSH", name, "job")
        server.redis.execute_command("CACHE.SET", name, "k", "v")

        def fetch(path):
            with urllib.request.urlopen(f"http://127.0.0.1:{metrics}/{path}") as response:
                return response.read().decode()

        page = json.loads(fetch("status.json"))
        self.assertEqual([each["name"] for each in page["queues"] + page["caches"]], [name, name])
        self.assertEqual(page["columns"]["queues"][:2], ["name", "ready"])
        self.assertIn('queue="{}"'.format(escaped.replace("\\", "\\\\")), fetch("metrics"))
        for words in ["scan"], ["queues"], ["cache", "list"], ["info"]:
            self.assertIn(escaped, cli(server, *words).stdout, words)
        for words in ["info"], ["status", "--json"], ["metrics"], ["info", name]:
            done = cli(server, *words)
            self.assertRegex(done.stdout + done.stderr, "^[^\u009b\u202e]*café[^\u009b\u202e]*$")
        title, row = cli(server, "queues").stdout.splitlines()
        self.assertEqual(title.index("READY"), row.index(" 1 ") + 1)

    def test_a_script_cannot_forge_a_line_of_the_log(self):
        server = self.server().start().ready()
        if "eval" not in server.redis.command():
            self.skipTest("this build has no Lua")
        server.redis.eval("redis.log(redis.LOG_WARNING, ARGV[1])", 0, "café's\nline\x1b[m")
        self.assertIn(r" # café's\nline\x1b[m" + "\n", log_of(server))


class Jobs(Test):
    def test_an_export_refuses_to_leave_data_out_unless_it_is_told_to(self):
        server = with_queues(self.server())
        server.redis.execute_command("RATE.TAKE", "limit", "alice", 5, 60_000)
        self.assertIn("exported: 1 keys", cli(server, "export", server.folder / "first").stdout)
        file = server.folder / "second"
        cli(server, "set", "mine", "v", "--db", "126")
        self.assertIn("the protected key 'mine'", cli(server, "export", file).stderr)
        server.redis.execute_command("QUEUE.PUSH", "mail", "order 7")
        for way in [], ["--via-backup", server.folder / "scratch"]:
            self.assertIn("the queue 'mail'", cli(server, "export", file, *way).stderr)
            self.assertFalse(file.exists())
        self.assertIn("exported: 1 keys", cli(server, "export", file, "--skip-unsupported").stdout)

    def test_each_save_warns_of_jobs_that_only_the_directory_has(self):
        if not MAY_FORK:
            self.skipTest("a save forks")
        server = with_queues(self.server("--save", "3600 1000"))
        server.redis.save()
        self.assertNotIn("jobs", log_of(server))
        server.redis.execute_command("QUEUE.PUSH", "mail", "order 7")
        self.assertTrue(server.redis.save())
        subprocess.run(["redis-cli", "-p", str(server.port), "--rdb", server.folder / "copy"], check=True)
        self.deployment.terminate()
        self.assertEqual(log_of(server).count("not the jobs of queues such as 'mail'"), 3)

    def test_a_save_without_a_directory_keeps_the_keys_and_fails_for_the_jobs(self):
        if not MAY_FORK:
            self.skipTest("a save forks")
        server = with_queues(self.server("--save", ""))
        server.redis.execute_command("QUEUE.PUSH", "mail", "order 7")
        self.assertRaisesRegex(redis.ResponseError, "'mail'. They are only in memory", server.redis.save)
        server.stop()
        self.assertEqual(server.start().ready().redis.get("order"), "7")


def without(*commands):
    return [word for command in commands for word in ("--rename-command", command, "")]


class RemovedCommands(Test):
    def test_vigil_cli_cannot_run_them_with_the_clients_password(self):
        server = self.server(*without("config", "GET", "SET", "SCAN", "SAVE", "BGSAVE", "FAILOVER", "REPLICAOF", "SLAVEOF"),
                             *without("CACHE.CLEAR"), "--rename-command", "DEL", "hidden", password="p").start().ready()
        server.redis.mset({"k": "v"})
        for line in ("config set max_memory 1gb", "config get max_memory", "get k", "set k w", "del k", "scan", "failover",
                     f"backup {server.folder}/backup", "member remove x", "cache clear c"):
            done = cli(server, "-y", *line.split(), password="p")
            self.assertEqual((done.returncode, "rename-command has taken" in done.stderr), (4, True), (line, done.stderr))
        self.assertEqual((server.redis.mget("k"), server.redis.info()["maxmemory"]), (["v"], 0))
        self.assertEqual(cli(self.server(*without("INFO")).start().ready(), "info").returncode, 4)

    def test_other_calls_and_the_holder_of_a_group_secret_are_served(self):
        operators = self.server(*without("CONFIG", "SET"), "--group-secret", SECRET, password="p").start().ready()
        for line in "config set max_memory 1gb", "set k v", f"export {operators.folder}/file":
            self.assertEqual(cli(operators, "-y", *line.split(), secret=SECRET).returncode, 0, line)
        server = self.server(*without("CONFIG", "DEL", "SAVE")).start().ready()
        for line in f"import {operators.folder}/file", "get k", "set k w", f"backup {server.folder}/backup":
            self.assertEqual(cli(server, *line.split()).returncode, 0, line)
        without_set = self.server(*without("SET")).start().ready()
        self.assertIn("rename-command has taken", cli(without_set, "import", operators.folder / "file").stderr)

    def test_sentinels_still_set_their_time_outs_and_fail_over(self):
        master = self.server(*without("CONFIG", "FAILOVER")).start().ready()
        replica = self.replica(master, *without("CONFIG", "FAILOVER")).start().ready()
        sentinels = [self.sentinel(master).start().ready() for _ in range(2)]
        until(lambda: votes(replica) and sentinels[0].redis.execute_command("SENTINEL", "FAILOVER", "m"))
        until(lambda: replica.redis.role()[0] == "master")
        self.assertNotIn("rename-command has taken", self.deployment.logs())


if __name__ == "__main__":
    main()
