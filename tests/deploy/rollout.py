"""Rollouts and drains of ops/chart with production=true, on a real control plane.

The Job runs its own script, with the token of its service account. No node runs: the test sets the states of their pods.
Needs helm, etcd, kube-apiserver, kube-controller-manager, kube-scheduler, openssl and curl.
"""

import json
import os
import shutil
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from kubernetes import CORE, Kubernetes
from sandbox import GROUP, OPS, USER, WORK, run, step, until

NAME = "quorate"
CHART = OPS / "chart"
PODS = [f"{NAME}-{ordinal}" for ordinal in range(3)]
ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")
# A pod takes this long to stop, and again to become ready.
POD_SECONDS = 1.5
# A Job that has stopped no pod for this long counts as waiting.
QUIET_SECONDS = 6


def tag_of(pod: Any) -> str:
    return str(pod["spec"]["containers"][0]["image"].split(":")[1])


def is_stopping(pod: Any) -> bool:
    return "deletionTimestamp" in pod["metadata"]


def is_ready(pod: Any) -> bool:
    conditions = pod["status"].get("conditions", [])
    return not is_stopping(pod) and any((one["type"], one["status"]) == ("Ready", "True") for one in conditions)


class Release:
    """The release, and the kubelets of its three machines. The tag `crashes` never runs as a node, and `hangs` is never ready."""

    def __init__(self) -> None:
        run("ip", "link", "set", "lo", "up")
        self.api = Kubernetes()
        for number in range(3):
            self.api.add_machine(f"machine-{number}", "a")
            self.api.add_volume(f"volume-{number}")
        self.api.call("PATCH", CORE, {"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        # The pods whose machines are down: they are unready, and cannot finish stopping.
        self.down: set[str] = set()
        self.fewest_ready = 0
        self.first_seen: dict[tuple[str, bool], float] = {}
        self.scripts: dict[str, subprocess.Popen[bytes]] = {}

    def helm(self, command: str, values: str, *flags: str) -> str:
        self.fewest_ready = len(self.ready())
        return run("helm", command, NAME, CHART, "--set", values, *flags)

    def upgrade(self, values: str) -> None:
        self.helm("upgrade", values, "--reuse-values")

    def pods(self, component: str = "node") -> dict[str, Any]:
        return {pod["metadata"]["name"]: pod for pod in self.api.items(f"{CORE}/pods?labelSelector=app.kubernetes.io/component={component}")}

    def ready(self) -> list[str]:
        return [name for name, pod in self.pods().items() if is_ready(pod)]

    def tags(self) -> list[str]:
        return [tag_of(pod) for pod in self.pods().values()]

    def machines(self) -> set[str]:
        return {pod["spec"].get("nodeName", "none") for pod in self.pods().values()}

    def set_status(self, pod: Any, status: Any) -> None:
        self.api.call("PATCH", f"{CORE}/pods/{pod['metadata']['name']}/status", {"status": status})

    def remove(self, pod: Any) -> None:
        self.api.call("DELETE", f"{CORE}/pods/{pod['metadata']['name']}", {"gracePeriodSeconds": 0})

    def tend_node(self, name: str, pod: Any) -> None:
        age = time.monotonic() - self.first_seen.setdefault((pod["metadata"]["uid"], is_stopping(pod)), time.monotonic())
        is_due = age > POD_SECONDS and name not in self.down
        if is_stopping(pod):
            if is_due:
                self.remove(pod)
            return
        state = {"waiting": {"reason": "CrashLoopBackOff"}} if tag_of(pod) == "crashes" else {"running": {}}
        becomes_ready = is_due and tag_of(pod) not in ["crashes", "hangs"]
        if pod["status"]["phase"] == "Pending" or becomes_ready != is_ready(pod):
            container = {"name": NAME, "state": state, "ready": becomes_ready, "restartCount": 0, "image": NAME, "imageID": ""}
            conditions = [{"type": "Ready", "status": str(becomes_ready)}]
            self.set_status(pod, {"phase": "Running", "conditions": conditions, "containerStatuses": [container]})

    def token(self, account: str) -> str:
        request = {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "spec": {}}
        return str(self.api.call("POST", f"{CORE}/serviceaccounts/{account}/token", request)["status"]["token"])

    def start_script(self, pod: Any) -> subprocess.Popen[bytes]:
        (container,) = pod["spec"]["containers"]
        assert [mount["mountPath"] for mount in container["volumeMounts"]] == [str(ACCOUNT)], "the Job has its token, and no secret"
        assert "$$" not in container["command"][-1], "Kubernetes would change the script"
        ACCOUNT.mkdir(parents=True, exist_ok=True)
        shutil.copy(WORK / "api.crt", ACCOUNT / "ca.crt")
        (ACCOUNT / "token").write_text(self.token(pod["spec"]["serviceAccountName"]))
        env = {variable["name"]: variable["value"] for variable in container["env"]}
        env |= {"PATH": "/usr/bin", "KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": "6443"}
        with (WORK / "rollout.log").open("a") as log:
            return subprocess.Popen(container["command"], env=env, cwd="/", user=USER, group=GROUP, stdout=log, stderr=log)

    def tend_job(self, name: str, pod: Any) -> None:
        script = self.scripts.get(name)
        if is_stopping(pod):
            if script:
                script.terminate()
                script.wait()
            self.set_status(pod, {"phase": "Failed"})
            self.remove(pod)
        elif script is None:
            self.scripts[name] = self.start_script(pod)
            self.set_status(pod, {"phase": "Running"})
        elif script.poll() is not None and pod["status"]["phase"] == "Running":
            assert script.returncode == 0, f"{name} has ended with {script.returncode}"
            self.set_status(pod, {"phase": "Succeeded"})

    def tend(self) -> None:
        for component, tend_pod in [("node", self.tend_node), ("rollout", self.tend_job)]:
            for name, pod in self.pods(component).items():
                if "nodeName" in pod["spec"]:
                    tend_pod(name, pod)
        self.fewest_ready = min(self.fewest_ready, len(self.ready()))

    def until(self, what: str, holds: Callable[[], object]) -> None:
        def tend_and_check() -> object:
            self.tend()
            return holds()

        until(what, tend_and_check)

    def has_completed(self) -> bool:
        jobs = self.api.items("/apis/batch/v1/namespaces/default/jobs")
        return len(jobs) == 1 and jobs[0]["status"].get("succeeded") == 1

    def await_completion(self, tag: str, fewest_ready: int = 2) -> None:
        self.until("the Job completes", self.has_completed)
        assert (self.tags(), self.ready()) == ([tag] * 3, PODS), "the Job has ended too early"
        assert self.fewest_ready >= fewest_ready, f"only {self.fewest_ready} pods were ready"

    def await_standstill(self, ready: list[str]) -> None:
        self.until(f"only {ready} are ready", lambda: self.ready() == ready)
        self.until("the Job runs", lambda: any(script.poll() is None for script in self.scripts.values()))
        end = time.monotonic() + QUIET_SECONDS
        self.until("the Job has had its time", lambda: time.monotonic() > end)
        assert self.ready() == ready and not self.has_completed(), "the Job has not waited"


def adopt_an_installation(release: Release) -> None:
    assert "WARNING" in release.helm("install", "init=false,image.tag=first")
    release.until("all pods are ready", lambda: release.ready() == PODS)
    assert "WARNING" not in release.helm("upgrade", "production=true", "--reuse-values")
    release.await_completion("first")
    assert all("podAntiAffinity" in pod["spec"]["affinity"] for pod in release.pods().values())


def have_least_rights(release: Release) -> None:
    def may(verb: str, resource: str, name: str = "", group: str = "", subresource: str = "") -> bool:
        attributes = {"namespace": "default", "verb": verb, "resource": resource, "name": name, "group": group, "subresource": subresource}
        spec = {"user": f"system:serviceaccount:default:{NAME}-rollout", "resourceAttributes": attributes}
        return bool(release.api.call("POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews", {"spec": spec})["status"]["allowed"])

    assert may("create", "pods", PODS[0], subresource="eviction")
    assert not may("create", "pods", "other-0", subresource="eviction") and not may("delete", "pods", "other-0")
    assert not may("list", "pods") and not may("create", "pods", PODS[0], subresource="exec")
    assert not may("get", "secrets", NAME) and not may("patch", "statefulsets", NAME, "apps")


def replace_healthy_pods(release: Release) -> None:
    # The script must not take the text of an annotation for a pod's state.
    decoy = json.dumps({"podAnnotations": {"decoy": '{"type":"Ready","status":"True","deletionTimestamp":"now"}'}})
    (WORK / "decoy.json").write_text(decoy)
    release.helm("upgrade", "image.tag=second", "--reuse-values", f"--values={WORK / 'decoy.json'}")
    release.await_completion("second")


def wait_for_a_pod_that_is_down(release: Release) -> None:
    release.down = {PODS[0]}
    release.until("the pod is unready", lambda: release.ready() == PODS[1:])
    release.upgrade("image.tag=third")
    release.await_standstill(PODS[1:])
    release.down = set()
    release.await_completion("third")


def replace_a_bad_image(release: Release) -> None:
    release.upgrade("image.tag=crashes")
    release.await_standstill(PODS[:2])
    assert release.tags() == ["third", "third", "crashes"]
    release.upgrade("image.tag=fourth")
    release.await_completion("fourth")


def roll_back_while_another_pod_is_down(release: Release) -> None:
    release.upgrade("image.tag=crashes")
    release.until("the bad image has a pod", lambda: "crashes" in release.tags())
    release.down = {PODS[0]}
    release.until("one pod is left", lambda: release.ready() == [PODS[1]])
    run("helm", "rollback", NAME)
    release.until("the majority is back", lambda: release.ready() == PODS[1:])
    release.down = set()
    release.await_completion("fourth", fewest_ready=1)


def keep_apart_in_a_drain(release: Release) -> None:
    machine = f"/api/v1/nodes/{release.pods()[PODS[0]]['spec']['nodeName']}"
    taint = {"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}
    release.api.call("PATCH", machine, {"spec": {"unschedulable": True, "taints": [taint]}})
    release.remove(release.pods()[PODS[0]])
    release.until("the pod finds no machine", lambda: "Unschedulable" in json.dumps(release.pods().get(PODS[0])))
    release.api.call("PATCH", machine, {"spec": {"unschedulable": False, "taints": None}})
    release.until("all pods are ready", lambda: release.ready() == PODS)
    assert len(release.machines()) == 3


def mend_an_install_that_never_served(release: Release) -> None:
    run("helm", "uninstall", NAME)
    release.until("the pods are gone", lambda: not release.api.items(f"{CORE}/pods"))
    release.helm("install", "init=false,production=true,image.tag=hangs")
    release.until("the pods exist", lambda: release.tags() == ["hangs"] * 3)
    release.upgrade("image.tag=fifth")
    release.await_completion("fifth", fewest_ready=0)


def pass_values_on(release: Release) -> None:
    term = {"topologyKey": "rack", "labelSelector": {"matchLabels": {"app": "other"}}}
    values = {
        "env": {"QUORATE_SQL_ADDR": "[::]:7432", "QUORATE_HTTP_ADDR": "[::]:7480"},
        "extraVolumes": [{"name": "backup", "emptyDir": {}}],
        "extraVolumeMounts": [{"name": "backup", "mountPath": "/backup"}],
        "affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}},
    }
    (WORK / "values.json").write_text(json.dumps(values))
    release.helm("upgrade", "serviceAccountName=default", "--reuse-values", f"--values={WORK / 'values.json'}")
    spec = release.api.call("GET", f"/apis/apps/v1/namespaces/default/statefulsets/{NAME}")["spec"]["template"]["spec"]
    (container,) = spec["containers"]
    assert [one["value"] for one in container["env"] if one["name"].endswith("_ADDR")] == ["[::]:7432", "[::]:7480"]
    assert (spec["volumes"][-1]["name"], container["volumeMounts"][-1]["mountPath"]) == ("backup", "/backup")
    terms = spec["affinity"]["podAntiAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]
    assert [one["topologyKey"] for one in terms] == ["rack", "kubernetes.io/hostname"]
    assert spec["serviceAccountName"] == "default"


def main() -> None:
    # The Job's user must be able to read its token.
    os.umask(0o022)
    release = Release()
    for scene in [
        adopt_an_installation,
        have_least_rights,
        replace_healthy_pods,
        wait_for_a_pod_that_is_down,
        replace_a_bad_image,
        roll_back_while_another_pod_is_down,
        keep_apart_in_a_drain,
        mend_an_install_that_never_served,
        pass_values_on,
    ]:
        step(scene.__name__.replace("_", " "))
        scene(release)
    print("rollouts complete, and never stop a ready pod while another is down")


main()
