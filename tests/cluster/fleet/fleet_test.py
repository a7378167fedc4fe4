"""Identical replicas with a CacheNode each must become one cache again, whatever an orchestrator does.

    fleet_test.py WEB_SERVICE VIGIL-CLI FLEET_CLIENT short|registry|long|large|upgrade|CASE...

For the suite `upgrade`, the variable OLD_WEB_SERVICE names the program of the previous release.
The cases mostly wait, so several run at a time, each in a sandbox of its own.
"""

import concurrent.futures
import contextlib
import http.client
import itertools
import os
import random
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time

from fleet import SANDBOX, Fleet, Host, environment_in, postgres_server, until

WEB_SERVICE, CLI, CLIENT = sys.argv[1:4]
AT_A_TIME = 4
SKIPPED = 77
SUITES = {"short": [], "registry": [], "long": [], "large": [], "upgrade": []}


def case(suite):
    return lambda function: SUITES[suite].append(function.__name__) or function


@contextlib.contextmanager
def keeping_entries(fleet):
    """The catalog numbers its answers, so an entry that was loaded again differs."""
    entry = fleet.replicas[0].get("kept")
    fleet.await_group()
    yield
    assert {each.get("kept") for each in fleet.replicas} == {entry}, "the cache has lost an entry"


def is_current(fleet, product):
    return {each.price(product) for each in fleet.replicas} == {fleet.catalog.price(product)}


def start_tool(fleet, *words):
    return subprocess.Popen(words, env=fleet.environment | {"VIGIL_ADDRESS": fleet.environment["PEERS"]},
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)


def cli(fleet, *words):
    output = start_tool(fleet, CLI, *words).communicate()[0]
    assert output, f"vigil-cli {words[0]} has failed"
    return output


def invalidates(client, product):
    print(product, file=client.stdin)
    return client.stdout.readline() == "OK\n"


def roll_out(fleet, at_a_time=1, **environment):
    fleet.environment |= environment
    for _ in range(len(fleet.replicas) // at_a_time):
        fleet.scale(len(fleet.replicas) + at_a_time)
        fleet.stop(fleet.replicas[:at_a_time])
    fleet.await_group()


def assert_local(replica, warning):
    assert replica.get("local") == replica.get("local"), "a replica without a group must cache"
    assert not replica.change("local"), "a replica without a group has acknowledged an invalidation"
    replica.await_log(warning)


# --- Scaling and deploys

@case("short")
def scaling_keeps_the_entries(fleet, counts=(6, 2, 1, 3)):
    fleet.environment["PEERS"] = "shop:7001"  # The name of a service in a compose file.
    fleet.scale(3)
    with keeping_entries(fleet):
        for count in counts:
            fleet.scale(count)
    fleet.scale(0)
    fleet.scale(3)


@case("long")
def scaling_from_twelve_keeps_the_entries(fleet):
    scaling_keeps_the_entries(fleet, (12, 2, 4, 1, 12, 3))


@case("short")
def replicas_beyond_the_limit_say_so_and_harm_nobody(fleet):
    fleet.descriptors_max = 80  # This allows a group of ten.
    fleet.scale(10)
    group, beyond = fleet.replicas, fleet.start(4)
    for replica in beyond:
        replica.await_log("the group is full: it has 10 nodes")
        assert replica.get("local") == replica.get("local"), "a replica beyond the limit must cache"
    assert all(each.change("any") for each in group), "a replica within the limit cannot invalidate"
    fleet.await_group(group)
    assert not any(each.metric("cache_node_restarts_total") for each in group)
    fleet.stop(beyond[1:] + [fleet.master()], signal.SIGKILL)
    fleet.await_group()


@case("large")
def fifty_replicas_invalidate_and_outlive_their_master(fleet):
    fleet.is_large = True
    fleet.use_registry()
    for count in 40, 45, 50:  # Forty found the group at once. Sixty that start at once can saturate two cores.
        fleet.scale(count)
    with keeping_entries(fleet):
        for kills in True, False:
            fleet.await_voters(7)
            fleet.await_in_sync(len(fleet.replicas) - 1)
            assert all(each.change("any") for each in fleet.replicas), "a replica cannot invalidate"
            if kills:
                fleet.stop([fleet.master()], signal.SIGKILL)
                fleet.await_group()


@case("short")
def blue_green_over_ipv6_keeps_the_entries(fleet):
    fleet.lists_ipv6 = True
    fleet.scale(3)
    with keeping_entries(fleet):
        roll_out(fleet, at_a_time=3)
        fleet.scale(1)
        roll_out(fleet)
    assert f"[{fleet.replicas[0].ipv6}]:7001" in cli(fleet, "status")


@case("short")
def roll_outs_change_the_secret_and_the_memory_limit(fleet):
    old, new = fleet.environment["VIGIL_SECRET"], "n" * 32
    fleet.scale(2)
    with keeping_entries(fleet):
        for mib, secret, second in (64, old, new), (128, new, ""):
            roll_out(fleet, MAX_MEMORY_MIB=str(mib), VIGIL_SECRET=secret, VIGIL_SECOND_SECRET=second)
            until(lambda: all(each.metric("memory_limit_bytes") == mib << 20 for each in fleet.replicas),
                  f"the limit is {mib} MiB")
            until(lambda: "max_memory" not in cli(fleet, "status"), "the group has given up its old limit")


class Traffic:
    """Reads a few products on all replicas, and changes them through each replica in turn."""

    PRODUCTS = [f"busy{i}" for i in range(5)]

    def __init__(self, fleet):
        self.fleet, self.replicas, self.lock, self.has_ended = fleet, fleet.replicas, threading.Lock(), False

    def __enter__(self):
        self.running = concurrent.futures.ThreadPoolExecutor(1).submit(self.run)
        return self

    def __exit__(self, *_):
        self.has_ended = True
        self.running.result()

    def run(self):
        turn = 0
        while not self.has_ended:
            with self.lock:
                product = self.PRODUCTS[turn % len(self.PRODUCTS)]
                for replica in self.replicas:
                    replica.get(product)
                self.replicas[turn % len(self.replicas)].change(product)
            turn += 1
            time.sleep(0.02)

    def send_to(self, replicas):
        with self.lock:
            self.replicas = replicas

    def check(self):
        """No invalidation so far was lost, and the next one of each replica takes effect before it is acknowledged."""
        fleet = self.fleet

        def is_in_sync():
            """An invalidation waits only for the replicas in sync. One that is slow drops out for seconds."""
            return fleet.master().metric("replica_in_sync") == len(fleet.replicas) - 1
        with self.lock:
            until(lambda: not any(each.metric("cache_undelivered_invalidations") for each in fleet.replicas)
                  and fleet.replicas[0].change("barrier") and is_in_sync(), "all replicas have all invalidations")
            assert all(is_current(fleet, product) for product in self.PRODUCTS), "an invalidation was lost"
        for replica in fleet.replicas:
            until(is_in_sync, "all replicas are in sync")
            for each in fleet.replicas:
                each.get("checked")
            assert replica.change("checked"), f"{replica.ip} has not acknowledged an invalidation"
            assert is_current(fleet, "checked") or not is_in_sync(), "a replica in sync serves an old value"


@case("upgrade")
def a_roll_out_from_the_previous_release_and_back_keeps_the_entries(fleet):
    """Each roll-out begins with a master of one version and a replica of the other."""
    fleet.program = old = os.environ["OLD_WEB_SERVICE"]
    fleet.scale(3)
    with keeping_entries(fleet), Traffic(fleet) as traffic:
        for program in [WEB_SERVICE] * 3 + [old] * 3:
            fleet.program = program
            fleet.scale(4)
            traffic.send_to(fleet.replicas)
            traffic.check()
            traffic.send_to(fleet.replicas[1:])
            fleet.stop(fleet.replicas[:1])
            fleet.await_voters(3)
            traffic.check()


# --- Faults

@case("short")
def the_survivors_of_a_killed_majority_start_over(fleet):
    fleet.scale(5)
    fleet.await_voters(5)
    fleet.stop(sorted(fleet.replicas, key=lambda each: each.metric("master"))[2:], signal.SIGKILL)
    until(lambda: "by themselves" in cli(fleet, "status"), "vigil-cli reports the outage")
    assert "recover" not in cli(fleet, "explain")
    fleet.await_group()
    assert sum(each.metric("cache_node_restarts_total") for each in fleet.replicas) == 2


@case("long")
def replicas_restart_at_their_addresses(fleet):
    fleet.scale(3)
    for replicas in fleet.replicas[:1], fleet.replicas[1:], fleet.replicas:
        fleet.await_voters(3)
        fleet.end(replicas, signal.SIGKILL)
        fleet.run(replicas)
        fleet.await_group()


@case("long")
def a_first_replica_that_loses_large_packets_does_not_block_the_others(fleet):
    fleet.scale(1)
    first = fleet.replicas[0]
    for product in range(3000):  # This many entries travel as a snapshot.
        first.get(f"early{product}")
    first.filter("filter hook output", "tcp sport 7001 meta length > 1000 drop")
    fleet.await_group(fleet.start(2))
    first.await_log("failed to copy from it")
    fleet.await_group()


@case("short")
def a_replica_that_was_cut_off_delivers_its_invalidations(fleet):
    fleet.scale(2)
    assert fleet.start()[0].change("first"), "the first invalidation of a new replica has failed"
    fleet.await_group()
    fleet.await_voters(3)
    alone, other, _ = fleet.replicas
    assert is_current(fleet, "theirs") and is_current(fleet, "local")
    with keeping_entries(fleet):
        fleet.cut([alone])
        other.change("theirs")
        alone.await_log("starts over")
        assert_local(alone, "too few peers answer")
        assert is_current(fleet, "theirs")
        # The name leads vigil-cli to a random replica first.
        for _ in range(8):
            assert cli(fleet, "cache", "invalidate", "products", "any") == "OK\n"
        fleet.cut([])
        fleet.await_group()
        assert is_current(fleet, "local")


@case("short")
def two_groups_merge_and_keep_no_old_value(fleet):
    fleet.listed = lambda asker: fleet.replicas[asker % 2::2]
    fleet.start(4)
    for half in 0, 1:
        fleet.await_group(fleet.replicas[half::2])
    client = start_tool(fleet, CLIENT)
    for replica in fleet.replicas:
        assert is_current(fleet, f"of{replica.number}") and replica.change(f"of{replica.number}")
    assert is_current(fleet, "clients") and fleet.catalog.change("clients") and invalidates(client, "clients")
    fleet.listed = lambda asker: fleet.replicas
    fleet.await_group()
    assert any(each.metric("cache_node_merges_total") for each in fleet.replicas)
    assert all(is_current(fleet, f"of{each.number}") for each in fleet.replicas) and is_current(fleet, "clients")
    assert fleet.catalog.change("clients") and invalidates(client, "clients")
    until(lambda: is_current(fleet, "clients"), "the client's invalidation has arrived")


@case("short")
def clients_follow_a_new_group_at_new_addresses(fleet):
    fleet.scale(3)
    fleet.stop([fleet.master()])  # This raises the epoch above that of the next group.
    client, page = start_tool(fleet, CLIENT), start_tool(fleet, CLI, "web", "--bind", fleet.catalog.ip, "--port", "80")
    assert invalidates(client, "any") and page.stdout.readline()
    fleet.listed = lambda asker: [] if asker == fleet.catalog.number else fleet.replicas
    fleet.scale(0, signal.SIGKILL)
    fleet.scale(3)
    fleet.await_voters(3)
    assert is_current(fleet, "late") and fleet.catalog.change("late") and not invalidates(client, "late")
    fleet.listed = lambda asker: fleet.replicas
    until(lambda: is_current(fleet, "late"), "the client has delivered its invalidation")
    assert invalidates(client, "any")
    until(lambda: fleet.master().ip in fleet.catalog.request("GET", "/status.json", 80)[0], "the page shows the group")


# --- Names

@case("short")
def a_group_outlasts_a_name_server_that_hangs(fleet, answer=None):
    fleet.scale(3)
    fleet.await_voters(3)
    with keeping_entries(fleet):
        fleet.listed = lambda asker: answer
        fleet.stop([fleet.master()], signal.SIGKILL)
        fleet.await_group()
        staying, leaving = fleet.start(2)
        began = time.monotonic()
        fleet.stop([leaving])
        assert time.monotonic() - began < 5, "Close has waited for the name server"
        assert_local(staying, "DNS")
        fleet.listed = lambda asker: fleet.replicas
        fleet.await_group()


@case("short")
def a_group_outlasts_its_name(fleet):
    a_group_outlasts_a_name_server_that_hangs(fleet, answer=[])


@case("short")
def the_name_may_list_only_ready_replicas(fleet):
    ready = []
    fleet.listed = lambda asker: ready
    ready += fleet.start(3)[:1]
    fleet.await_group()
    with keeping_entries(fleet):
        fleet.stop([ready.pop()])
        ready += fleet.replicas
        fleet.scale(3)


@case("short")
def the_address_of_a_load_balancer_gets_a_warning(fleet):
    balancer = Host(200)
    fleet.listed = lambda asker: []
    targets = ",".join(f"{i} : {each.ip}" for i, each in enumerate(fleet.start(3)))
    for replica in fleet.replicas:
        replica.filter("nat hook output", f"ip daddr {balancer.ip} dnat to numgen inc mod 3 map {{ {targets} }}")
    fleet.listed = lambda asker: [balancer]
    for replica in fleet.replicas:
        assert_local(replica, "must list the replicas")


@case("long")
def replicas_with_another_secret_do_not_disturb_a_group(fleet):
    fleet.scale(2)
    with keeping_entries(fleet):
        strangers = fleet.start(2, VIGIL_SECRET="x" * 32)
        assert_local(strangers[0], "too few peers answer")
        fleet.stop(strangers, signal.SIGKILL)


# --- With a registry

@contextlib.contextmanager
def within(seconds, what):
    began = time.monotonic()
    yield
    print(f"  {what} after {(took := time.monotonic() - began):.1f} s")
    assert took < seconds, f"that is more than {seconds} s"


class Users:
    """Log in and out on all replicas in turn. Unless the group has started over, each answer must be right or a 503."""

    STALENESS_SECONDS = 10

    def __init__(self, fleet):
        self.fleet, self.sessions, self.ended, self.has_ended = fleet, {}, {}, False
        self.may_lose_sessions = False
        self.running = concurrent.futures.ThreadPoolExecutor(1).submit(self.run)

    def run(self):
        for turn in itertools.takewhile(lambda _: not self.has_ended, itertools.count()):
            # A replica that is being stopped or killed breaks the connection.
            with contextlib.suppress(OSError, http.client.HTTPException):
                self.act(random.choice(self.fleet.replicas), turn)
            time.sleep(0.02)

    def act(self, replica, turn):
        if turn % 4 == 0 and (login := replica.ask("POST", f"/login/user{turn}"))[0] == 200:
            self.sessions[login[1]] = time.monotonic()
        if turn % 8 == 1 and self.sessions:
            del self.sessions[session := random.choice(list(self.sessions))]
            if replica.ask("POST", f"/logout/{session}")[0] == 200:
                self.ended[session] = time.monotonic()
        for known, wrong in (self.sessions, 401), (self.ended, 200):
            if known:
                age = time.monotonic() - known[session := random.choice(list(known))]
                is_wrong = replica.ask("GET", f"/session/{session}")[0] == wrong and age > self.STALENESS_SECONDS
                assert not is_wrong or (wrong == 401 and self.may_lose_sessions), f"{replica.ip} answers {wrong}"

    def end(self):
        self.has_ended = True
        self.running.result()


def reports(fleet):
    """Returns the token of the last report. The catalog refuses a report once a newer leader has sent one."""
    token, refused = map(int, re.findall(r"\d+", fleet.catalog.request("GET", "/report")[0]))
    assert refused == 0, "two replicas have run the job at once, or a token has fallen"
    return token


def crash_loop(fleet):
    for _ in range(4):
        crashing = fleet.start(2)
        time.sleep(random.uniform(0, 2))  # How long the bad release lives.
        fleet.stop(crashing, signal.SIGKILL)


@case("registry")
def only_the_loss_of_the_group_logs_users_out(fleet):
    fleet.use_registry()
    fleet.scale(3)
    users = Users(fleet)
    session = fleet.replicas[0].request("POST", "/login/ann")[0]
    assert [each.ask("POST", "/login/ann")[0] for each in fleet.replicas * 2] == [200] * 4 + [429] * 2
    token = until(lambda: reports(fleet), "the job runs")
    fleet.environment["PEERS"] = f"{fleet.replicas[0].ip}:7001"  # For vigil-cli.
    assert f" {token} " in cli(fleet, "locks")
    del fleet.environment["PEERS"]

    for fault in (roll_out, lambda _: fleet.scale(1), crash_loop, lambda _: fleet.stop([fleet.master()], signal.SIGKILL)):
        fleet.await_voters(3)
        fault(fleet)
        fleet.scale(3)
        assert {each.request("GET", f"/session/{session}")[0] for each in fleet.replicas} == {"ann"}
        until(lambda: reports(fleet) > token, "another replica has taken the job over")
    assert not any(each.metric("cache_node_new_groups_total") for each in fleet.replicas)

    fleet.await_voters(3)
    users.may_lose_sessions = True
    fleet.stop(fleet.replicas[1:], signal.SIGKILL)
    [survivor] = fleet.replicas
    survivor.await_log("all users are logged out")
    token = reports(fleet)
    assert survivor.ask("GET", f"/session/{session}")[0] == 401 and survivor.ask("POST", "/login/ann")[0] == 200
    until(lambda: reports(fleet) > token, "the job runs in the new group")
    users.end()
    print(f"  {len(users.sessions)} sessions stayed, and {len(users.ended)} were logged out")


@case("registry")
def the_survivor_of_two_machines_invalidates_again(fleet, loses_master=True):
    fleet.use_registry()
    fleet.scale(2)
    [lost], [survivor] = ([each for each in fleet.replicas if each.metric("master") == is_master]
                          for is_master in (loses_master, not loses_master))
    assert is_current(fleet, "product")
    with within(30, "an invalidation succeeds"):
        fleet.cut([lost])  # A dead machine closes no connection.
        fleet.stop([lost], signal.SIGKILL)
        until(lambda: survivor.change("product"), "the survivor invalidates")
    assert is_current(fleet, "product")
    fleet.scale(2)


@case("long")
def the_master_of_two_machines_invalidates_again(fleet):
    the_survivor_of_two_machines_invalidates_again(fleet, loses_master=False)


@case("registry")
def two_roll_outs_move_from_peers_to_a_registry_and_keep_the_entries(fleet):
    fleet.start_database()
    fleet.scale(3)
    with keeping_entries(fleet), Traffic(fleet) as traffic:
        for change in {"REGISTRY": environment_in("deployment.yaml")["REGISTRY"]}, {"PEERS": ""}:
            fleet.environment |= change
            for _ in range(3):
                fleet.scale(4)
                traffic.send_to(fleet.replicas[1:])
                fleet.stop(fleet.replicas[:1])
                fleet.await_voters(3)
                traffic.check()
    assert not any(each.metric("cache_node_restarts_total") + each.metric("cache_node_merges_total") for each in fleet.replicas)


@case("registry")
def a_first_replica_founds_at_once(fleet):
    fleet.use_registry("compose.yaml")
    for _ in range(2):  # The first group releases the registry's value when it closes.
        [replica] = fleet.start()
        with within(5, "an invalidation succeeds"):
            until(lambda: replica.change("product"), "the replica invalidates")
        fleet.stop([replica])


@case("registry")
def a_settled_group_holds_one_connection(fleet):
    fleet.use_registry()
    fleet.scale(5)
    until(lambda: len(fleet.database.connections()) == 1, "only the master is connected")
    settled, values = fleet.database.connections(), set()

    def has_renewed_twice():
        assert fleet.database.connections() == settled
        values.add(fleet.database.sql("SELECT value FROM vigil_registry"))
        return len(values) == 3
    until(has_renewed_twice, "the master has renewed its lease twice")


@case("registry")
def a_hung_database_blocks_no_request_and_no_close(fleet):
    fleet.use_registry()
    fleet.scale(2)
    fleet.database.send_signal(signal.SIGSTOP)
    [new] = fleet.start()
    assert new.get("local") == new.get("local"), "a replica without a group must cache"
    new.await_log("has not answered in time")
    for replica in fleet.replicas[::-1]:  # The last one tries to release the registry's value.
        with within(5, "a replica has closed"):
            fleet.stop([replica])


@case("registry")
def a_wrong_password_is_reported_but_not_shown(fleet):
    fleet.use_registry()
    [replica] = fleet.start(REGISTRY="postgresql://shop:tiger%40lily@db/shop")
    assert_local(replica, "password authentication failed")
    shown = [replica.request("POST", "/product/any")[0], replica.request("GET", "/metrics")[0], replica.log.read_text()]
    assert not any(part in text for part in ("tiger", "lily") for text in shown)


@case("long")
def the_cache_is_warm_after_five_minutes_without_the_database(fleet):
    fleet.use_registry()
    fleet.scale(3)
    with keeping_entries(fleet):
        fleet.database.stop()
        until(lambda: not any(each.change("product") for each in fleet.replicas), "the lease has ended")
        time.sleep(300)  # The outage itself. The entry's time to live is ten minutes.
        fleet.database.start()
        with within(30, "the group is back"):
            fleet.await_group()


def run_in_sandbox(name):
    began = time.monotonic()
    with tempfile.TemporaryDirectory() as directory:
        ran = subprocess.run([*SANDBOX, sys.executable, "-Bu", *sys.argv[:4], name, directory], check=False,
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        logs = subprocess.getoutput(f"tail -n 60 {directory}/*.log") + "\n" if ran.returncode else ""
    print(f"{name} {'FAILED' if ran.returncode else 'passed'} in {time.monotonic() - began:.0f} s\n{ran.stdout}{logs}",
          end="", flush=True)
    return ran.returncode == 0


def main():
    if os.getpid() == 1:
        return globals()[sys.argv[4]](Fleet(WEB_SERVICE, sys.argv[5]))
    can_run = "ip link add hub type bridge && ip address add 2001:db8::1 dev hub && nft add table ip t"
    if not os.path.exists(WEB_SERVICE) or subprocess.run([*SANDBOX, "sh", "-c", can_run], check=False).returncode:
        print("skipped, because the cases need cpp-httplib, namespaces, IPv6, ip and nft")
        return SKIPPED
    if sys.argv[4:] == ["registry"] and not postgres_server.can_run():
        print("skipped, because", postgres_server.NEEDS)
        return SKIPPED
    names = [name for word in sys.argv[4:] for name in SUITES.get(word, [word])]
    with concurrent.futures.ThreadPoolExecutor(1 if sys.argv[4:] == ["large"] else AT_A_TIME) as pool:
        return 0 if all(list(pool.map(run_in_sandbox, names))) else 1


if __name__ == "__main__":
    sys.exit(main())
