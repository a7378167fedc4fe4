"""Plays the kubelet for vigil/package/kubernetes/statefulset.yaml: runs the commands of its containers.

As in Kubernetes, a pod has another IP address at each start. The pods' DNS is an /etc/hosts of their own.
"""

import itertools
import os
import random
import re
import socket
import struct
import subprocess
import time
import urllib.request

import documents
import programs

MANIFEST = documents.ROOT / "vigil/package/kubernetes/statefulset.yaml"
UNSHARE = ["unshare", "--map-root-user", "--mount"]


def arguments_of(container):
    """Its command and its args."""
    found = re.search(rf"^ {{8}}- name: {container}\n.*?command: \[(.*?)\]\n +args:\n(.*?)\n {{10}}\w",
                      MANIFEST.read_text(), re.M | re.S)
    return found[1].split(", ") + re.findall(r'^ +- "?([^"\s]+)', found[2], re.M)


def is_serving(ip, service):
    """gRPC's health check, with as little of HTTP/2 as that needs."""
    def frame(kind, flags, stream, body):
        return struct.pack(">I", len(body))[1:] + struct.pack(">BBI", kind, flags, stream) + body

    def text(word):
        return bytes([len(word)]) + word.encode()

    headers = {":method": "POST", ":scheme": "http", ":path": "/grpc.health.v1.Health/Check",
               ":authority": ip, "content-type": "application/grpc", "te": "trailers"}
    request = b"\x0a" + text(service)
    try:
        with socket.create_connection((ip, 7001), timeout=10) as peer, peer.makefile("rb") as answer:
            peer.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, b"")
                         + frame(1, 4, 1, b"".join(b"\0" + text(k) + text(v) for k, v in headers.items()))
                         + frame(0, 1, 1, struct.pack(">BI", 0, len(request)) + request))
            while len(head := answer.read(9)) == 9:
                body = answer.read(int.from_bytes(head[:3], "big"))
                if head[3] == 0:  # DATA
                    return body.endswith(b"\x08\x01")
                if head[3] == 1 and head[4] & 1:  # an error, which has only headers
                    break
    except OSError:
        pass  # the port is not open
    return False


class Pod:
    def __init__(self, test, number, ip, environment):
        self.test, self.name, self.ip, self.environment = test, f"shop-{number}", ip, environment
        self.output = test.directory / f"{ip}.out"
        self.process = self.run("shop", test.POD)

    def run(self, container, program):
        words = [re.sub(r"\[::]|\$\(POD_IP\)|127\.0\.0\.1", self.ip,
                        word.replace("$(POD_NAME)", self.name).replace("$(NAMESPACE)", "test"))
                 for word in arguments_of(container)[1:]]
        return self.execute(program, *words)

    def execute(self, program, *words):
        with open(self.output, "a") as output:
            process = self.test.enterContext(subprocess.Popen(
                [*UNSHARE, "sh", "-ec", 'mount --bind hosts /etc/hosts; exec "$@"', "-", program, *words],
                cwd=self.test.directory, stdout=output, env=os.environ | self.environment))
        self.test.addCleanup(process.kill)
        return process

    def ready(self):
        self.test.assertIsNone(self.process.poll(), self.name)
        return is_serving(self.ip, "ready")

    def visits(self):
        """The number and the master of each write that a quorum has acknowledged."""
        return [(int(number), master) for number, master in
                re.findall(r"^visit (\d+) \(master (.*)\)$", self.output.read_text(), re.M)]

    def metric(self, name):
        """None: there is no answer. REQUIRES: the container `metrics` runs."""
        [port] = re.findall(r"name: metrics, containerPort: (\d+)", MANIFEST.read_text())
        try:
            with urllib.request.urlopen(f"http://{self.ip}:{port}/metrics") as page:
                return float(re.search(rf'^vigil_{name}{{group="shop",\S*node="{self.name}"}} (.*)',
                                       page.read().decode(), re.M)[1])
        except OSError:
            return None


class PodTest(programs.ProgramTest):
    POD = None  # the program

    def setUp(self):
        super().setUp()
        if subprocess.run([*UNSHARE, "true"], check=False).returncode != 0:
            self.skipTest("it needs a mount namespace")
        network = f"127.{random.randrange(1, 255)}.{random.randrange(256)}"
        self.ips = (f"{network}.{host}" for host in itertools.count(1))
        self.pods, self.dns = {}, {}
        (self.directory / "hosts").touch()

    def create(self, number, publish=True, **environment):
        environment |= dict(re.findall(r"{name: ([A-Z_]+), value: (\w+)}", MANIFEST.read_text()))
        pod = self.pods[number] = Pod(self, number, next(self.ips), environment | {"VIGIL_SECRET": "s" * 32, "NAMESPACE": "test"})
        if publish:
            self.publish(pod)
        return pod

    def publish(self, pod):
        self.dns[pod.name] = pod.ip
        (self.directory / "hosts").write_text("".join(f"{ip} {name}.shop.test.svc.cluster.local.\n" for name, ip in self.dns.items()))

    def delete(self, *numbers):
        for number in numbers:
            self.pods[number].process.terminate()
        for number in numbers:
            self.assertEqual(self.pods.pop(number).process.wait(), 0)

    def until(self, condition):
        while not condition():
            time.sleep(0.05)

    def all_are_ready(self):
        return all(pod.ready() for pod in self.pods.values())

    def await_write(self, pod):
        """Returns its number and its master."""
        before = len(pod.visits())
        self.until(lambda: len(pod.visits()) > before)
        return pod.visits()[-1]
