"""Stands in for the kubelets and the DNS of a cluster: runs the pods that the scheduler has placed, and reports on them.

It follows a pod's arguments, environment, user, volumes, probes, preStop hook and grace period. It pulls no image and enforces no limit.
"""

import base64
import os
import re
import threading
import time
import traceback
from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from kubernetes import CORE, Kubernetes
from sandbox import ENTRYPOINT, Container, Host, Network, answers, volume

DOMAIN = "default.svc.cluster.local"
PAUSE = 0.3


def in_background(work: Callable[[], None]) -> None:
    """A failure in the thread ends the test."""

    def guarded() -> None:
        try:
            work()
        except Exception:
            traceback.print_exc()
            os._exit(1)

    threading.Thread(target=guarded, daemon=True).start()


def secret_value(api: Kubernetes, name: str, key: str) -> str:
    return base64.b64decode(api.call("GET", f"{CORE}/secrets/{name}")["data"][key]).decode()


class Probe:
    def __init__(self, container: Any, kind: str, address: str) -> None:
        self.spec = container[kind]
        request = self.spec["httpGet"]
        port = next(port["containerPort"] for port in container["ports"] if port["name"] == request["port"])
        self.url = f"http://{address}:{port}{request['path']}"
        self.due, self.failures, self.has_passed = 0.0, 0, False

    def poll(self) -> None:
        if time.monotonic() >= self.due:
            self.due = time.monotonic() + self.spec["periodSeconds"]
            self.failures = 0 if answers(self.url, self.spec["timeoutSeconds"]) else self.failures + 1
            self.has_passed |= self.failures == 0

    def has_failed(self) -> bool:
        return bool(self.failures >= self.spec["failureThreshold"])


class Pod:
    """One life of a pod. The chart gives a container no reason to be restarted, so the need for that is a failure."""

    def __init__(self, api: Kubernetes, network: Network, pod: Any) -> None:
        self.api, self.metadata, self.spec = api, pod["metadata"], pod["spec"]
        self.name = self.metadata["name"]
        (self.definition,) = self.spec["containers"]
        self.deleted = threading.Event()
        self.host = Host(network, f"{self.name}.{self.spec['subdomain']}.{DOMAIN}" if "subdomain" in self.spec else self.name)
        env: dict[str, str] = {}
        for variable in self.definition["env"]:
            env[variable["name"]] = self.value(variable, env)
        mounts = {mount["mountPath"]: self.folder(mount["name"]) for mount in self.definition["volumeMounts"]}
        security = self.spec["securityContext"]
        self.container = Container(self.host, mounts, env, (security["runAsUser"], security["runAsGroup"]))

    def value(self, variable: Any, earlier: dict[str, str]) -> str:
        match variable:
            case {"value": text}:
                return re.sub(r"\$\((\w+)\)", lambda name: earlier[name[1]], text)
            case {"valueFrom": {"secretKeyRef": {"name": name, "key": key}}}:
                return secret_value(self.api, name, key)
            case {"valueFrom": {"fieldRef": {"fieldPath": path}}}:
                labels = {f"metadata.labels['{label}']": value for label, value in self.metadata["labels"].items()}
                return str({"metadata.name": self.name, **labels}[path])
        raise NotImplementedError(variable)

    def folder(self, name: str) -> Path:
        group = self.spec["securityContext"]["fsGroup"]
        match next(source for source in self.spec["volumes"] if source["name"] == name):
            case {"persistentVolumeClaim": {"claimName": claim}}:
                folder = volume(self.api.call("GET", f"{CORE}/persistentvolumeclaims/{claim}")["metadata"]["uid"], 0, group, 0o2775)
                (folder / "lost+found").mkdir(exist_ok=True)
                return folder
            case {"secret": secret}:
                folder = volume(f"{self.metadata['uid']}-{name}", 0, group, 0o2755)
                for item in secret["items"]:
                    (folder / item["path"]).write_text(secret_value(self.api, secret["secretName"], item["key"]))
                    (folder / item["path"]).chmod(secret["defaultMode"])
                return folder
        raise NotImplementedError(name)

    def report(self, phase: str, is_ready: bool) -> None:
        now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        conditions = [{"type": "Ready", "status": str(is_ready), "lastTransitionTime": now}]
        status = {"phase": phase, "conditions": conditions, "podIP": self.host.address, "podIPs": [{"ip": self.host.address}]}
        self.api.call("PATCH", f"{CORE}/pods/{self.name}/status", {"status": status})

    def live(self) -> None:
        self.container.start([*self.definition.get("command", ENTRYPOINT), *self.definition["args"]])
        self.report("Running", False)
        if self.spec["restartPolicy"] == "Always":
            self.probe_until_deleted()
            self.terminate()
        assert self.container.process.wait() == 0, f"{self.name} has ended with {self.container.status()}"
        self.host.remove()
        self.report("Succeeded", False)
        self.deleted.wait()
        self.api.call("DELETE", f"{CORE}/pods/{self.name}", {"gracePeriodSeconds": 0})

    def probe_until_deleted(self) -> None:
        startup, liveness, readiness = (Probe(self.definition, f"{kind}Probe", self.host.address) for kind in ["startup", "liveness", "readiness"])
        was_ready = False
        while not self.deleted.wait(PAUSE):
            assert self.container.status() is None, f"{self.name} has ended with {self.container.status()}"
            for probe in [liveness, readiness] if startup.has_passed else [startup]:
                probe.poll()
            assert not startup.has_failed() and not liveness.has_failed(), f"{self.name} would be killed"
            is_ready = readiness.has_passed and not readiness.has_failed()
            if is_ready != was_ready:
                self.report("Running", is_ready)
            was_ready = is_ready

    def terminate(self) -> None:
        deadline = time.monotonic() + self.spec["terminationGracePeriodSeconds"]
        self.container.execute(*self.definition["lifecycle"]["preStop"]["exec"]["command"])
        self.container.stop(deadline - time.monotonic())


class Kubelet:
    def __init__(self, api: Kubernetes, network: Network) -> None:
        self.api, self.network = api, network
        self.pods: dict[str, Pod] = {}
        in_background(self.watch)

    def watch(self) -> None:
        while True:
            for pod in self.api.items(f"{CORE}/pods?fieldSelector=spec.nodeName!="):
                uid = pod["metadata"]["uid"]
                if uid not in self.pods:
                    self.pods[uid] = Pod(self.api, self.network, pod)
                    in_background(self.pods[uid].live)
                if "deletionTimestamp" in pod["metadata"]:
                    self.pods[uid].deleted.set()
            self.publish_names()
            time.sleep(PAUSE)

    def publish_names(self) -> None:
        headless = [service["metadata"]["name"] for service in self.api.items(f"{CORE}/services") if service["spec"]["clusterIP"] == "None"]
        names = {f"{pod['hostname']}.{service}.{DOMAIN}": pod["addresses"][0] for service in headless for pod in self.api.endpoints(service)}
        if names != self.network.names:
            self.network.publish(names)

    def container(self, name: str) -> Container:
        """The container of the newest pod of this name."""
        return [pod.container for pod in list(self.pods.values()) if pod.name == name][-1]
