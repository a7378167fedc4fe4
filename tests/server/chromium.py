"""A tab of a headless Chromium, steered by the DevTools protocol over a pair of pipes."""

import contextlib
import json
import os
import subprocess


class Tab(contextlib.AbstractContextManager):
    def __init__(self, profile):
        flags = ["--headless", "--remote-debugging-pipe", f"--user-data-dir={profile}",
                 "--disable-gpu", "--disable-quic", "--no-first-run", "--no-proxy-server",
                 "--disable-background-networking", "--disable-component-update", "--disable-sync"]
        if os.geteuid() == 0:
            flags.append("--no-sandbox")
        # It expects the pipes as descriptors 3 and 4.
        self.child = subprocess.Popen(
            ["sh", "-c", 'exec chromium "$@" 3<&0 4>&1 >&2', "sh", *flags],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.session = {}
        target = self.call("Target.createTarget", url="about:blank")
        self.session = self.call("Target.attachToTarget", **target, flatten=True)

    def __exit__(self, *_):
        self.child.communicate(timeout=60)  # it ends with its pipe

    def call(self, method, **params):
        request = {"id": 1, "method": method, "params": params, **self.session}
        self.child.stdin.write(json.dumps(request).encode() + b"\0")
        self.child.stdin.flush()
        while True:
            message = json.loads(b"".join(iter(lambda: self.child.stdout.read(1) or b"\0", b"\0")))
            if "error" in message:
                raise RuntimeError(message)
            if "id" in message:
                return message["result"]

    def text(self, selector):
        """What the first such element shows; empty if there is none."""
        script = f"document.querySelector({json.dumps(selector)})?.innerText ?? ''"
        return self.call("Runtime.evaluate", expression=script)["result"]["value"]
