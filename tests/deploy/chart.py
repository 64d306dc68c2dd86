"""Installs and upgrades ops/chart on a real control plane, with kubelet.py in place of the machines.

Needs helm, etcd, kube-apiserver, kube-controller-manager, kube-scheduler and openssl.
"""

import os
import random
import re
import urllib.error

from kubelet import Kubelet, secret_value
from kubernetes import CORE, Kubernetes
from load import only_reconnections, query
from sandbox import OPS, WORK, Network, run, step, until

NAME = "quorate"
SERVICE = f"{NAME}.default.svc"
CHART = OPS / "chart"
VALUES = ["--set", "zones.locality=true,resources.limits.memory=1Gi,env.QUORATE_MAX_CONNECTIONS=77"]


class Release:
    def __init__(self) -> None:
        network = Network()
        self.api = Kubernetes()
        # The first zone has room for all pods, each on a machine of its own.
        for number, zone in enumerate("aaabc"):
            self.api.add_machine(f"machine-{number}", zone)
            self.api.add_volume(f"volume-{number}")
        self.api.call("PATCH", CORE, {"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        self.kubelet = Kubelet(self.api, network)
        self.tls = "sslmode=require"

    def helm(self, command: str, *flags: str) -> None:
        run("helm", command, NAME, CHART, "--wait", "--wait-for-jobs", "--timeout=5m", *flags)

    def secrets(self) -> list[str]:
        return [secret_value(self.api, NAME, key) for key in ["cluster-secret", "root-password"]]

    def ready(self) -> dict[str, str]:
        """The addresses of the pods that get clients, by name."""
        return {pod["targetRef"]["name"]: pod["addresses"][0] for pod in self.api.endpoints(NAME)}

    def login(self) -> str:
        """Leads to one ready pod, as the Service would."""
        address = random.choice(list(self.ready().values()))
        return f"host={SERVICE} hostaddr={address} port=7432 user=root dbname=postgres password={self.secrets()[1]} {self.tls}"

    def command(self, *words: str) -> str:
        """Runs `quorate cluster` in the second pod, as the manual does."""
        password = f"PGPASSWORD={self.secrets()[1]}"
        return self.kubelet.container(f"{NAME}-1").execute("env", password, "quorate", "cluster", *words, "/data/node")

    def may_evict(self, pod: str) -> bool:
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}
        try:
            return bool(self.api.call("POST", f"{CORE}/pods/{pod}/eviction?dryRun=All", eviction))
        except urllib.error.HTTPError as error:
            if error.code != 429:
                raise
            return False

    def await_new_addresses(self, before: dict[str, str]) -> None:
        def have_moved() -> bool:
            now = self.ready()
            return all(now.get(pod, address) != address for pod, address in before.items())

        until(f"{', '.join(before)} are ready at new addresses", have_moved)

    def check(self, nodes: int) -> None:
        until(f"{nodes} pods are ready", lambda: len(self.ready()) == nodes)
        assert query(self.login(), "SELECT n FROM t") == [42]
        assert query(self.login(), "SELECT count(*) FROM quorate.nodes WHERE status = 'live'") == [nodes]
        live = "ARRAY(SELECT node_id FROM quorate.nodes WHERE status = 'live')"
        replicated = f"SELECT bool_and(cardinality(replicas) >= 3 AND replicas <@ {live}) FROM quorate.ranges"
        assert query(self.login(), replicated) == [True], "all pods are ready, but a range lacks a replica"


def refuses_wrong_values() -> None:
    for wrong in ["replicas=2", "replica=3", "resources.limits.memory=4GB", "resources.limits.memory=100Mi", "env.QUORATE_SQL_ADDR=:1"]:
        try:
            run("helm", "template", CHART, "--set", wrong)
        except RuntimeError:
            continue
        raise AssertionError(f"{wrong} is accepted")


def plans_with_the_limit() -> None:
    limits = {"512Mi": "409MiB", "1.5Gi": "1228MiB", "4G": "3051MiB", "1073741824": "819MiB", "1Gi,env.QUORATE_MAX_MEMORY=1GB": "1GB"}
    for limit, budget in limits.items():
        rendered = run("helm", "template", CHART, "--set", f"resources.limits.memory={limit}")
        assert re.findall(r'QUORATE_MAX_MEMORY\s+value: "(.*)"', rendered) == [budget], limit


def install(release: Release) -> None:
    release.helm("install", *VALUES)
    until("a pod is ready", release.ready)
    (WORK / "ca.crt").write_text(release.command("ca"))
    release.tls = f"sslmode=verify-full sslrootcert={WORK / 'ca.crt'}"
    query(release.login(), "CREATE TABLE t AS SELECT 42 AS n")
    release.check(3)
    assert query(release.login(), "SELECT locality FROM quorate.nodes ORDER BY 1") == ["zone=a", "zone=b", "zone=c"]
    assert query(release.login(), "SHOW max_connections") == ["77"]
    assert release.kubelet.container(f"{NAME}-0").env["QUORATE_MAX_MEMORY"] == "819MiB"


def roll_out(release: Release) -> None:
    secrets, before = release.secrets(), release.ready()
    with only_reconnections(release.login):
        release.helm("upgrade", "--reuse-values", "--set", "image.tag=next")
        release.await_new_addresses(before)
    assert release.secrets() == secrets, "the upgrade has changed the secret"
    assert not release.api.items("/apis/batch/v1/jobs"), "a cluster that serves has got another init"
    release.check(3)


def lose_a_volume(release: Release) -> None:
    pod = f"{NAME}-0"
    before = {pod: release.ready()[pod]}
    until("the budget allows an eviction", lambda: release.may_evict(f"{NAME}-1"))
    release.api.call("DELETE", f"{CORE}/persistentvolumeclaims/data-{pod}")
    release.api.call("DELETE", f"{CORE}/pods/{pod}")
    until("the budget protects the other pods", lambda: not release.may_evict(f"{NAME}-1"))
    release.await_new_addresses(before)
    release.check(3)


def add_a_node(release: Release) -> None:
    before = release.ready()
    release.helm("upgrade", "--reuse-values", "--set", "replicas=4")
    release.check(4)
    assert before.items() <= release.ready().items(), "a further pod has restarted the others"


def reinstall(release: Release) -> None:
    """All pods get new addresses at once, and a new Job meets the old cluster."""
    secrets = release.secrets()
    run("helm", "uninstall", NAME, "--wait")
    until("the pods are gone", lambda: not release.api.items(f"{CORE}/pods"))
    release.helm("install", *VALUES, "--set", "replicas=4")
    assert release.secrets() == secrets, "the secret has not outlived the release"
    release.check(4)


def main() -> None:
    run("helm", "lint", "--strict", CHART)
    refuses_wrong_values()
    plans_with_the_limit()
    version = run(os.environ["QUORATE"], "--version").split()[1]
    assert f"appVersion: {version}\n" in run("helm", "show", "chart", CHART), "the chart names another release"
    release = Release()
    for scene in [install, roll_out, lose_a_volume, add_a_node, reinstall]:
        step(scene.__name__.replace("_", " "))
        scene(release)
    print("the chart forms one cluster, and keeps it over a rollout, a lost volume, a fourth node and a new install")


main()
