"""Gives vigil/package/kubernetes/statefulset.yaml to Kubernetes' API server and controllers.

There is no kubelet, so the pods are created but do not run. examples_test.py runs their program.
"""

import json
import re
import shutil
import ssl
import subprocess
import time
import unittest
import urllib.error
import urllib.request

import documents
import programs

MANIFEST = documents.ROOT / "vigil/package/kubernetes/statefulset.yaml"
COLLECTIONS = {"Service": "api/v1/namespaces/test/services",
               "Pod": "api/v1/namespaces/test/pods",
               "StatefulSet": "apis/apps/v1/namespaces/test/statefulsets",
               "PodDisruptionBudget": "apis/policy/v1/namespaces/test/poddisruptionbudgets"}


@unittest.skipUnless(shutil.which("new-kube-apiserver"), "needs .ci/setup slow_tools, with conda")
class Kubernetes(programs.ProgramTest):
    def call(self, path, body=None):
        """Returns the status and the answer."""
        request = urllib.request.Request(
            f"https://{self.address}/{path}", body and body.encode(),
            {"Authorization": "Bearer token", "Content-Type": "application/yaml"})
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
            "--leader-elect=false", "--controllers=statefulset,disruption,serviceaccount"))

    def test_it_makes_the_pods_that_the_members_name_under_the_strictest_policy(self):
        self.create("api/v1/namespaces", "metadata: {name: test, labels: "
                    "{pod-security.kubernetes.io/enforce: restricted}}")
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
                   f"{service['metadata']['name']}:{port}" for pod in pods]
        for pod in pods:
            [container] = pod["spec"]["containers"]
            self.assertEqual(container["args"][1:], [f"0.0.0.0:{port}", *members])
            self.assertEqual(pod["spec"]["subdomain"], service["metadata"]["name"])
            self.assertLessEqual(service["spec"]["selector"].items(),
                                 pod["metadata"]["labels"].items())
            for probe in "startupProbe", "livenessProbe", "readinessProbe":
                self.assertEqual(container[probe]["grpc"]["port"], port)

        def budget():
            return self.items("PodDisruptionBudget")[0]["status"]

        self.until(lambda: budget()["expectedPods"] == replicas)
        self.assertGreater(budget()["desiredHealthy"], replicas / 2)


if __name__ == "__main__":
    unittest.main()
