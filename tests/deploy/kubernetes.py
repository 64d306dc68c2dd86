"""A control plane on loopback: etcd, the API server, the scheduler, and the controllers that the chart relies on."""

import json
import os
import secrets
import ssl
import subprocess
import urllib.error
import urllib.request
from typing import Any

from sandbox import WORK, run, until

SERVER = "https://127.0.0.1:6443"
CORE = "/api/v1/namespaces/default"
CONTROLLERS = "statefulset,job,disruption,endpointslice,persistentvolume-binder,pvc-protection,serviceaccount,garbagecollector"


def launch(program: str, *flags: str) -> None:
    with (WORK / f"{program}.out").open("w") as log:
        subprocess.Popen([program, *flags], stdout=log, stderr=log, cwd=WORK)


class Kubernetes:
    def __init__(self) -> None:
        self.token = secrets.token_hex(16)
        (WORK / "tokens.csv").write_text(f"{self.token},admin,admin,system:masters\n")
        key, certificate = WORK / "api.key", WORK / "api.crt"
        subject = ["-subj", "/CN=api", "-addext", "subjectAltName=IP:127.0.0.1"]
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", key, "-out", certificate, *subject)
        self.tls = ssl.create_default_context(cafile=certificate)
        config = {
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{"name": "test", "cluster": {"server": SERVER, "certificate-authority": str(certificate)}}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "current-context": "test",
        }
        kubeconfig = WORK / "kubeconfig"
        kubeconfig.write_text(json.dumps(config))
        os.environ["KUBECONFIG"] = str(kubeconfig)

        # Its data is in memory, so that its fsyncs do not delay those of the nodes.
        launch("etcd", "--data-dir=/run/etcd")
        launch(
            "kube-apiserver",
            "--etcd-servers=http://127.0.0.1:2379",
            "--bind-address=127.0.0.1",
            "--advertise-address=10.74.0.1",
            "--endpoint-reconciler-type=none",
            "--service-cluster-ip-range=10.75.0.0/24",
            f"--tls-cert-file={certificate}",
            f"--tls-private-key-file={key}",
            "--token-auth-file=tokens.csv",
            "--authorization-mode=RBAC",
            f"--service-account-issuer={SERVER}",
            f"--service-account-key-file={key}",
            f"--service-account-signing-key-file={key}",
            "--feature-gates=PodTopologyLabelsAdmission=true",
            # No controller would lift the taint of a new machine.
            "--disable-admission-plugins=TaintNodesByCondition",
        )
        # The controller manager exits unless the server is healthy within ten seconds, and the server answers long before it is.
        until("the API server is ready", self.is_ready)
        client = [f"--kubeconfig={kubeconfig}", "--secure-port=0", "--leader-elect=false"]
        launch("kube-controller-manager", *client, f"--controllers={CONTROLLERS}")
        launch("kube-scheduler", *client)
        until("the controllers run", lambda: self.items(f"{CORE}/serviceaccounts"))

    def is_ready(self) -> bool:
        request = urllib.request.Request(f"{SERVER}/readyz", headers={"Authorization": f"Bearer {self.token}"})
        try:
            with urllib.request.urlopen(request, context=self.tls, timeout=60):
                return bool(self.call("GET", CORE))
        except OSError:
            return False

    def call(self, method: str, path: str, body: object = None) -> Any:
        """The answer, or None if there is no such object. Other refusals raise HTTPError."""
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": kind}
        request = urllib.request.Request(SERVER + path, None if body is None else json.dumps(body).encode(), headers, method=method)
        try:
            with urllib.request.urlopen(request, context=self.tls, timeout=60) as answer:
                return json.load(answer)
        except urllib.error.HTTPError as error:
            if error.code == 404:
                return None
            error.add_note(error.read().decode())
            raise

    def items(self, path: str) -> list[Any]:
        return list(self.call("GET", path)["items"])

    def endpoints(self, service: str) -> list[Any]:
        """The pods to which a Service leads."""
        slices = self.items(f"/apis/discovery.k8s.io/v1/endpointslices?labelSelector=kubernetes.io/service-name={service}")
        return [endpoint for one in slices for endpoint in one["endpoints"] or [] if endpoint["conditions"]["ready"]]

    def add_machine(self, name: str, zone: str) -> None:
        labels = {"kubernetes.io/hostname": name, "topology.kubernetes.io/zone": zone}
        room = {"cpu": "8", "memory": "32Gi", "pods": "10"}
        self.call("POST", "/api/v1/nodes", {"metadata": {"name": name, "labels": labels}, "status": {"capacity": room, "allocatable": room}})

    def add_volume(self, name: str) -> None:
        """Only claims are bound to it: the kubelet of the test gives each claim a folder."""
        spec = {"capacity": {"storage": "1Ti"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": f"/unused/{name}"}}
        self.call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": name}, "spec": spec})
