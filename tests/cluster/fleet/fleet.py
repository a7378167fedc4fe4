"""Runs examples/web_service as an orchestrator does, with the environment that its manifests give it.

Each replica has a network namespace. One DNS name lists them all, and takes the place of the manifests'
registry until use_registry() is called. This process is on the same bridge, with the name server, the
catalog and the database. It must run in the namespaces of SANDBOX.
"""

import contextlib
import http.client
import itertools
import os
import pathlib
import random
import re
import signal
import socket
import struct
import subprocess
import sys
import threading
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "postgres"))
import postgres_server

EXAMPLE = pathlib.Path(__file__).resolve().parents[3] / "examples/web_service"
# The kernel ends all processes of the sandbox, and removes its network, when the first one ends.
SANDBOX = ["unshare", "--map-root-user", "--net", "--pid", "--fork", "--mount-proc", "--kill-child"]
PATIENCE_SECONDS = 45
PEERS = "shop-headless.test.svc.cluster.local.:7001"
os.environ["PATH"] += ":/usr/sbin:/sbin"


def run(*words, script=None):
    subprocess.run(words, input=script, text=True, check=True)


def until(condition, what):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not (result := condition()):
        assert time.monotonic() < deadline, f"waited in vain until {what}"
        time.sleep(0.2)
    return result


def environment_in(manifest):
    found = re.findall(r'([A-Z_]+)(?:, value)?: "(.*?)"', (EXAMPLE / manifest).read_text())
    return dict(found, VIGIL_SECRET="s" * 32, PGPASSWORD=postgres_server.PASSWORD)


class Host:
    def __init__(self, number):
        self.number, self.ip, self.ipv6 = number, f"192.0.2.{number}", f"2001:db8::{number}"
        self.link = f"address 02:00:00:00:00:{number:02x}"

    def set_up(self, device):
        """Returns the commands for `ip` that give the host its addresses."""
        return (f"link set lo up\nlink set {device} up\naddress add {self.ip}/24 dev {device}\n"
                f"address add {self.ipv6}/64 dev {device} nodad\n")

    def ask(self, method, path, port=8080):
        """Returns the status, the body and the headers."""
        with contextlib.closing(http.client.HTTPConnection(self.ip, port, timeout=20)) as connection:
            connection.request(method, path)
            answer = connection.getresponse()
            return answer.status, answer.read().decode().strip(), answer.headers

    def request(self, method, path, port=8080):
        """Returns the body and the headers. Every request must succeed, whatever the state of the group."""
        status, body, headers = self.ask(method, path, port)
        assert status == 200, f"{method} {self.ip}{path}: {body}"
        return body, headers

    def is_healthy(self):
        with contextlib.suppress(ConnectionError):
            return self.request("GET", "/healthz")

    def get(self, product):
        return self.request("GET", f"/product/{product}")[0]

    def price(self, product):
        return int(self.get(product).split()[0])

    def change(self, product):
        """Returns whether the invalidation was acknowledged."""
        return self.request("POST", f"/product/{product}")[0] == "OK"


class Replica(Host):
    def __init__(self, number, fleet, environment):
        super().__init__(number)
        self.program, self.environment = fleet.program, os.environ | environment
        self.log, namespace = fleet.directory / f"{self.ip}.log", fleet.directory / f"{self.ip}.net"
        self.enter = ["nsenter", f"--net={namespace}"]
        namespace.touch()
        run("unshare", f"--net={namespace}", "true")
        run(*f"ip link add veth{number} master hub up type veth peer name eth0 {self.link} netns".split(), namespace)
        # The kernel learns only 1,024 neighbours in all namespaces together, which is too few for 33 replicas.
        neighbours = "".join(f"neighbour add {each.ip} lladdr {each.link.split()[1]} dev eth0\n"
                             for each in map(Host, range(1, 255)) if fleet.is_large)
        run(*self.enter, "ip", "-batch", "-", script=self.set_up("eth0") + neighbours
            + (f"route add default via {fleet.catalog.ip}\n" if environment["REGISTRY"] else ""))
        self.enter += ["prlimit", f"--nofile={fleet.descriptors_max}"]

    def run(self):
        with open(self.log, "a") as log:
            self.process = subprocess.Popen([*self.enter, self.program, "shop"], env=self.environment, stderr=log,
                                            start_new_session=True)  # Linux shares the CPU among sessions.

    def filter(self, hook, rule):
        """Replaces the replica's rule for nftables."""
        run(*self.enter, "nft", "-f", "-",
            script=f"flush ruleset\ntable ip t {{\nchain c {{\ntype {hook} priority 0\n{rule}\n}}\n}}\n")

    def metric(self, name):
        return sum(map(float, re.findall(rf"^vigil_{name}{{.*}} (.*)", self.request("GET", "/metrics")[0], re.M)))

    def await_log(self, text):
        until(lambda: text in self.log.read_text(), f"{self.ip} logs '{text}'")


class Fleet:
    def __init__(self, program, directory):
        self.program, self.directory = program, pathlib.Path(directory)
        self.environment = environment_in("deployment.yaml") | {"REGISTRY": "", "PEERS": PEERS}
        self.catalog, self.replicas = Host(1), []
        self.numbers, self.products = itertools.count(2), itertools.count()
        # Returns the hosts that the name lists for the host with this number. None means no answer.
        self.listed = lambda asker: self.replicas
        self.lists_ipv6, self.is_large, self.descriptors_max = False, False, 1024
        run("ip", "-batch", "-", script=f"link add hub {self.catalog.link} type bridge mcast_snooping 0\n"
            + self.catalog.set_up("hub"))
        for name, text in {"resolv.conf": f"nameserver {self.catalog.ip}", "nsswitch.conf": "hosts: files dns",
                           "hosts": f"{self.catalog.ip} catalog db"}.items():
            (self.directory / name).write_text(text + "\n")
            run("mount", "--bind", self.directory / name, f"/etc/{name}")
        self.dns = socket.socket(type=socket.SOCK_DGRAM)
        self.dns.bind((self.catalog.ip, 53))
        threading.Thread(target=self.serve_names, daemon=True).start()
        subprocess.Popen([program, "catalog"])
        until(self.catalog.is_healthy, "the catalog runs")

    def start_database(self):
        self.database = postgres_server.Postgres(self.directory, self.catalog.ip, 5432)

    def use_registry(self, manifest="deployment.yaml"):
        """Gives the next replicas exactly the environment of the manifest, and so no peers."""
        self.start_database()
        self.environment = environment_in(manifest)

    def serve_names(self):
        """Answers as RFC 1035 describes, in random order and with a time to live of zero."""
        while True:
            query, asker = self.dns.recvfrom(512)
            question = query[12:query.index(0, 12) + 5]
            if (hosts := self.listed(int(asker[0].split(".")[3]))) is None:
                continue
            labels = self.environment.get("PEERS", "").split(":")[0].rstrip(".").split(".")
            if question[:-5] != b"".join(bytes([len(label)]) + label.encode() for label in labels):
                hosts = []
            kind = 28 if self.lists_ipv6 else 1
            addresses = [socket.inet_pton(socket.AF_INET6, host.ipv6) if self.lists_ipv6 else socket.inet_aton(host.ip)
                         for host in list(hosts) if question[-3] == kind]
            random.shuffle(addresses)
            header = query[:2] + struct.pack(">5H", 0x8580 if hosts else 0x8583, 1, len(addresses), 0, 0)
            records = [struct.pack(">HHHIH", 0xc00c, kind, 1, 0, len(each)) + each for each in addresses]
            self.dns.sendto(header + question + b"".join(records), asker)

    def start(self, count=1, **environment):
        new = [Replica(next(self.numbers), self, self.environment | environment) for _ in range(count)]
        self.replicas = self.replicas + new
        self.run(new)
        return new

    @staticmethod
    def run(replicas):
        for replica in replicas:
            replica.run()
        for replica in replicas:
            until(replica.is_healthy, f"{replica.ip} takes requests")

    @staticmethod
    def end(replicas, how):
        for replica in replicas:
            assert replica.process.poll() is None, f"{replica.ip} has crashed"
            replica.process.send_signal(how)
        for replica in replicas:
            status = replica.process.wait(timeout=30)
            assert status == 0 or how == signal.SIGKILL, f"{replica.ip} has ended with {status}"

    def stop(self, replicas, how=signal.SIGTERM):
        """Ends the replicas together. Their addresses then fall silent."""
        self.end(replicas, how)
        self.replicas = [each for each in self.replicas if each not in replicas]
        for replica in replicas:
            run("ip", "link", "del", f"veth{replica.number}")

    def scale(self, count, how=signal.SIGTERM):
        self.stop(self.replicas[count:], how)
        self.start(count - len(self.replicas))
        if count:
            self.await_group()

    def cut(self, side):
        """Drops all packets between these replicas and the others. An empty list heals the network."""
        for replica in self.replicas:
            others = ",".join(each.ip for each in self.replicas if (each in side) != (replica in side))
            replica.filter("filter hook input", others and f"ip saddr {{ {others} }} drop")

    def await_group(self, replicas=None):
        """Waits until one load serves all replicas, and one invalidation reaches them all."""
        replicas, began = replicas or self.replicas, time.monotonic()

        def is_one_cache():
            product = next(self.products)
            replicas[0].get(product)
            time.sleep(0.3)  # The fill travels in the background.
            return (len({each.get(product) for each in replicas}) == 1 and replicas[-1].change(product)
                    and all(each.price(product) == 1 and not each.metric("cache_undelivered_invalidations")
                            for each in replicas))
        until(is_one_cache, f"{len(replicas)} replicas share a cache")
        print(f"  a group of {len(replicas)} after {time.monotonic() - began:.1f} s")

    def await_voters(self, count):
        until(lambda: all(each.metric("members") == count for each in self.replicas), f"{count} replicas vote")

    def await_in_sync(self, count):
        master = self.master()
        until(lambda: master.metric("replica_in_sync") == count, f"{count} replicas are in sync")

    def master(self):
        return until(lambda: [each for each in self.replicas if each.metric("master")], "there is a master")[0]
