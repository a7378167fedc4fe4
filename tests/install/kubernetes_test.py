"""Gives vigil/package/kubernetes/statefulset.yaml, and the Deployment of examples/web_service, to
Kubernetes' API server and controllers.

There is no kubelet, so the pods are created but do not run. The class Updates runs their programs
instead, which it finds in the variables POD and VIGIL_CLI.
"""

import json
import os
import re
import shutil
import ssl
import subprocess
import threading
import time
import unittest
import urllib.error
import urllib.request

import documents
import programs
from pods import MANIFEST, PodTest

CRON_JOB = MANIFEST.with_name("backup-cronjob.yaml")
WEB_SERVICE = documents.ROOT / "examples/web_service"
COLLECTIONS = {"Service": "api/v1/namespaces/test/services",
               "Pod": "api/v1/namespaces/test/pods",
               "Deployment": "apis/apps/v1/namespaces/test/deployments",
               "StatefulSet": "apis/apps/v1/namespaces/test/statefulsets",
               "PodDisruptionBudget": "apis/policy/v1/namespaces/test/poddisruptionbudgets"}


@unittest.skipUnless(shutil.which("new-kube-apiserver"), "needs .ci/setup slow_tools, with conda")
class Kubernetes(programs.ProgramTest):
    def call(self, path, body=None, patch=False):
        """Returns the status and the answer."""
        request = urllib.request.Request(
            f"https://{self.address}/{path}", body and body.encode(),
            {"Authorization": "Bearer token", "Content-Type": "application/merge-patch+json" if patch else "application/yaml"},
            method="PATCH" if patch else None)
        trust = ssl.create_default_context(cafile=self.directory / "tls.crt")
        try:
            answer = urllib.request.urlopen(request, context=trust)
        except urllib.error.HTTPError as refusal:
            answer = refusal
        with answer:
            return answer.status, answer.read()

    def create(self, path, body):
        status, answer = self.call(path + "?fieldValidation=Strict", body)
        self.assertEqual(status, 201, answer)
        return json.loads(answer)

    def items(self, kind):
        return json.loads(self.call(COLLECTIONS[kind])[1])["items"]

    def until(self, condition):
        while True:
            try:
                if condition():
                    return
            except urllib.error.URLError:
                pass  # it is starting
            for daemon in self.daemons:
                self.assertIsNone(daemon.poll(), daemon.args)
            time.sleep(0.2)

    def setUp(self):
        super().setUp()
        self.address, etcd, peer = programs.free_addresses(3)
        subprocess.run("openssl req -x509 -newkey rsa:2048 -nodes -keyout tls.key -out tls.crt "
                       "-subj /CN=test -addext subjectAltName=IP:127.0.0.1".split(),
                       cwd=self.directory, capture_output=True, check=True)
        (self.directory / "tokens").write_text("token,admin,admin,system:masters\n")
        (self.directory / "kubeconfig").write_text(json.dumps({
            "clusters": [{"name": "test", "cluster": {
                "server": f"https://{self.address}", "certificate-authority": "tls.crt"}}],
            "users": [{"name": "test", "user": {"token": "token"}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "current-context": "test"}))
        self.daemons = [
            self.start("new-etcd", f"--listen-client-urls=http://{etcd}",
                       f"--advertise-client-urls=http://{etcd}", f"--listen-peer-urls=http://{peer}"),
            self.start("new-kube-apiserver", f"--etcd-servers=http://{etcd}",
                       "--bind-address=127.0.0.1", f"--secure-port={self.address.split(':')[1]}",
                       "--advertise-address=192.0.2.1", "--endpoint-reconciler-type=none",
                       "--tls-cert-file=tls.crt", "--tls-private-key-file=tls.key",
                       "--token-auth-file=tokens", "--service-account-issuer=test",
                       "--service-account-key-file=tls.key",
                       "--service-account-signing-key-file=tls.key")]
        self.until(lambda: self.call("readyz")[0] == 200)
        self.daemons.append(self.start(
            "new-kube-controller-manager", "--kubeconfig=kubeconfig", "--secure-port=0",
            "--leader-elect=false", "--controllers=statefulset,deployment,replicaset,disruption,serviceaccount"))
        self.create("api/v1/namespaces", "metadata: {name: test, labels: "
                    "{pod-security.kubernetes.io/enforce: restricted}}")

    def test_the_registry_of_the_deployment_is_the_service_of_its_database(self):
        made = {}
        for text in (WEB_SERVICE / "deployment.yaml").read_text().split("\n---\n"):
            item = self.create(COLLECTIONS[re.search(r"^kind: (\w+)", text, re.M)[1]], text)
            made[item["kind"], item["metadata"]["name"]] = item["spec"]
        shop = made["Deployment", "shop"]
        self.assertGreater(shop["template"]["spec"]["containers"][0]["readinessProbe"]["initialDelaySeconds"], 0)
        self.assertEqual(made["PodDisruptionBudget", "shop"]["selector"], shop["selector"])
        self.until(lambda: len(self.items("Pod")) == shop["replicas"] + 2)  # The catalog and the database.

        [url] = [each["value"] for each in shop["template"]["spec"]["containers"][0]["env"] if each["name"] == "REGISTRY"]
        service = made["Service", re.search("@(.*)/", url)[1]]
        self.assertNotIn("None", [each.get("clusterIP") for each in made.values()])
        listed = [pod["spec"]["containers"][0]["image"].split(":")[0] for pod in self.items("Pod")
                  if service["selector"].items() <= pod["metadata"]["labels"].items()]
        self.assertEqual(listed, ["postgres"])

    def test_it_makes_the_pods_that_the_members_name_under_the_strictest_policy(self):
        made = {}
        for text in MANIFEST.read_text().split("\n---\n"):
            kind = re.search(r"^kind: (\w+)", text, re.M)[1]
            made[kind] = self.create(COLLECTIONS[kind], text)

        # No pod ever becomes ready here, so all appear only if none waits for another.
        replicas = made["StatefulSet"]["spec"]["replicas"]
        self.until(lambda: len(self.items("Pod")) == replicas)
        pods, service = self.items("Pod"), made["Service"]
        [port] = [each["port"] for each in service["spec"]["ports"]]
        members = [f"{pod['metadata']['name']}={pod['spec']['hostname']}."
                   f"{service['metadata']['name']}.$(NAMESPACE).svc.cluster.local.:{port}" for pod in pods]
        for pod in pods:
            container = pod["spec"]["containers"][0]
            self.assertEqual(container["args"][1:], [f"[::]:{port}", *members])
            self.assertEqual(pod["spec"]["subdomain"], service["metadata"]["name"])
            self.assertLessEqual(service["spec"]["selector"].items(),
                                 pod["metadata"]["labels"].items())
            for probe in "startupProbe", "livenessProbe", "readinessProbe":
                self.assertEqual(container[probe]["grpc"]["port"], port)

        job = self.create("apis/batch/v1/namespaces/test/cronjobs", CRON_JOB.read_text())
        backup = job["spec"]["jobTemplate"]["spec"]["template"]
        self.assertIn(backup["spec"]["volumes"][0], pods[0]["spec"]["volumes"])
        backup["metadata"]["name"] = "backup"
        self.create(COLLECTIONS["Pod"], json.dumps(backup))  # The policy applies only to pods.

        def budget():
            return self.items("PodDisruptionBudget")[0]["status"]

        self.until(lambda: budget()["expectedPods"] == replicas)
        self.assertGreater(budget()["desiredHealthy"], replicas / 2)

    def test_an_update_stops_no_pod_while_another_is_down(self):
        for text in MANIFEST.read_text().split("\n---\n"):
            self.create(COLLECTIONS[re.search(r"^kind: (\w+)", text, re.M)[1]], text)
        self.until(lambda: len(self.items("Pod")) == 3)

        def set_ready(name, ready):
            status = {"phase": "Running", "conditions": [{"type": "Ready", "status": str(ready)}]}
            self.call(f"{COLLECTIONS['Pod']}/{name}/status", json.dumps({"status": status}), patch=True)

        for name in "shop-0", "shop-1", "shop-2":
            set_ready(name, name != "shop-2")
        before = [pod["metadata"]["uid"] for pod in self.items("Pod")]
        self.call(COLLECTIONS["StatefulSet"] + "/shop",
                  json.dumps({"spec": {"template": {"metadata": {"annotations": {"release": "2"}}}}}), patch=True)
        self.until(lambda: self.items("StatefulSet")[0]["status"].get("observedGeneration") == 2)

        (self.directory / "kubectl").symlink_to(shutil.which("new-kubectl"))
        script = subprocess.Popen(
            [MANIFEST.with_name("restart-pods"), "test"], stdout=subprocess.PIPE, text=True,
            env=os.environ | {"PATH": f"{self.directory}:{os.environ['PATH']}", "HOME": str(self.directory),
                              "KUBECONFIG": str(self.directory / "kubeconfig")})
        self.addCleanup(script.communicate)
        self.addCleanup(script.kill)
        self.assertEqual(script.stdout.readline(), "shop-0 waits until all other pods are ready\n")
        self.assertEqual([pod["metadata"]["uid"] for pod in self.items("Pod")], before)

        def has_ended():
            pods = self.items("Pod")
            new = [pod["metadata"]["name"] for pod in pods if pod["status"]["phase"] == "Pending"]
            self.assertGreaterEqual(len(pods) - len(new), 2)
            for name in new:
                set_ready(name, True)
            return script.poll() is not None

        set_ready("shop-2", True)
        self.until(has_ended)
        self.assertEqual(script.returncode, 0)
        self.assertEqual([pod["metadata"]["annotations"]["release"] for pod in self.items("Pod")], ["2"] * 3)


@unittest.skipUnless(shutil.which("new-docker-compose"), "needs .ci/setup slow_tools, with conda")
class Compose(unittest.TestCase):
    def test_the_registry_of_the_web_service_is_its_database(self):
        services = json.loads(subprocess.check_output(
            ["new-docker-compose", "config", "--format=json"], cwd=WEB_SERVICE,
            env=os.environ | {"VIGIL_SECRET": "s" * 32, "DATABASE_PASSWORD": "p"}))["services"]
        shop = services["shop"]
        database = services[re.search("@(.*)/", shop["environment"]["REGISTRY"])[1]]
        self.assertEqual(database["environment"]["POSTGRES_PASSWORD"], shop["environment"]["PGPASSWORD"])
        self.assertTrue(os.path.exists(os.path.join(shop["build"]["context"], shop["build"]["dockerfile"])))
        self.assertNotIn("published", shop["ports"][0], "a fixed port would allow only one replica")


class Updates(PodTest):
    POD = os.environ.get("POD")
    DNS_DELAY_SECONDS = 20

    def setUp(self):
        super().setUp()
        for number in range(3):
            self.create(number)
        self.until(self.all_are_ready)

    def await_members(self, count):
        """REQUIRES: pod 1 serves its metrics."""
        self.until(lambda: self.pods[1].metric("members") == count and self.all_are_ready())
        self.await_write(self.pods[1])

    def assert_one_counter(self):
        """A second group, or a lost write, would give a number twice."""
        numbers = [number for file in self.directory.glob("*.out")
                   for number in re.findall(r"^visit (\d+)", file.read_text(), re.M)]
        self.assertCountEqual(numbers, set(numbers))

    def test_writes_go_on_during_an_update_though_dns_follows_late(self):
        writes, ended = [], threading.Event()

        def watch():
            sizes = 0
            while not ended.wait(0.02):
                before, sizes = sizes, sum(file.stat().st_size for file in self.directory.glob("*.out"))
                if sizes > before:
                    writes.append(time.monotonic())

        watcher = threading.Thread(target=watch)
        watcher.start()
        self.addCleanup(watcher.join)
        self.addCleanup(ended.set)
        for number in 2, 1, 0:
            self.delete(number)
            pod = self.create(number, publish=False)
            dns = threading.Timer(self.DNS_DELAY_SECONDS, self.publish, [pod])
            dns.start()
            self.addCleanup(dns.cancel)
            self.until(self.all_are_ready)
        self.await_write(pod)
        pause = max(later - earlier for earlier, later in zip(writes, writes[1:]))
        print(f"measured: the longest time between two writes was {pause:.2f} s")
        self.assertLess(pause, self.DNS_DELAY_SECONDS / 4)
        self.assert_one_counter()

    def test_the_group_grows_shrinks_and_grows_again_on_the_old_volumes(self):
        self.pods[1].run("metrics", os.environ["VIGIL_CLI"])
        for _ in range(2):
            for number in 3, 4, 5:
                self.create(number)
            self.await_members(3)
            self.delete(3, 4, 5)
            self.await_members(3)
        self.delete(0)  # two of three are a quorum again
        self.await_write(self.pods[1])
        self.assert_one_counter()

    def test_the_script_of_the_cron_job_makes_a_verified_backup(self):
        script = re.search(r"- \|\n(.*?)\n +env:", CRON_JOB.read_text(), re.S)[1]
        script = script.replace("/data", str(self.directory))
        script = script.replace("vigil-cli", os.environ["VIGIL_CLI"])
        self.await_write(self.pods[0])
        self.assertEqual(self.pods[0].execute("sh", "-ec", script).wait(), 0)
        self.assertEqual(len(list(self.directory.glob("backups/backup-*Z"))), 1)

    def test_a_founder_with_an_empty_volume_founds_no_second_group(self):
        self.await_write(self.pods[0])
        self.delete(0, 1, 2)
        shutil.rmtree(self.directory / "shop-0")
        alone = self.create(0)
        alone.run("metrics", os.environ["VIGIL_CLI"])
        self.until(lambda: (alone.metric("uptime_seconds") or 0) > 5)
        self.assertEqual((alone.metric("master"), alone.ready(), alone.visits()), (0, False, []))
        self.create(1)
        self.create(2)
        self.until(self.all_are_ready)
        self.await_write(alone)
        self.assert_one_counter()

    def test_once_founded_not_even_all_founders_together_found_a_second_group(self):
        for number in range(3):
            self.delete(number)
            self.create(number, FOUNDED="yes")
            self.until(self.all_are_ready)
        self.delete(0, 1, 2)
        for number in range(3):
            shutil.rmtree(self.directory / f"shop-{number}")
            self.create(number, FOUNDED="yes")
        began = time.monotonic()
        while time.monotonic() < began + 5:
            self.assertFalse(any(pod.ready() or pod.visits() for pod in self.pods.values()))


if __name__ == "__main__":
    unittest.main()
