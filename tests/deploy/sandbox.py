"""Hosts and containers made of namespaces, since the tests have no container engine.

A host has an address of its own on one bridge. A container is a process on a host. It sees this machine's /usr, the program under
test and its mounts, all else is missing or read-only, and it has the user and the entry point of ops/Dockerfile.
"""

import itertools
import json
import os
import re
import signal
import subprocess
import threading
import time
import urllib.request
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path

WORK = Path.home()
OPS = Path("ops").resolve()
BEGAN = time.monotonic()
# Lists of names are overwritten in place and at this length, so that no look-up meets an empty file.
HOSTS_BYTES = 4096


def instruction(name: str) -> str:
    return str(re.findall(rf"^{name} (.*)$", (OPS / "Dockerfile").read_text(), re.MULTILINE)[-1])


ENTRYPOINT: list[str] = json.loads(instruction("ENTRYPOINT"))
USER, GROUP = map(int, instruction("USER").split(":"))


def run(*command: str | Path, env: Mapping[str, str] | None = None, stdin: str = "") -> str:
    done = subprocess.run(command, env={**os.environ, **(env or {})}, input=stdin, capture_output=True, text=True)
    if done.returncode:
        raise RuntimeError(f"{' '.join(map(str, command))}: {done.stdout}{done.stderr}")
    return done.stdout


def step(text: str) -> None:
    print(f"{time.monotonic() - BEGAN:4.0f} s  {text}")


def until(what: str, holds: Callable[[], object], seconds: float = 240) -> None:
    deadline = time.monotonic() + seconds
    while not holds():
        assert time.monotonic() < deadline, f"timed out: {what}"
        time.sleep(0.2)


def answers(url: str, seconds: float = 3) -> bool:
    try:
        with urllib.request.urlopen(url, timeout=seconds):
            return True
    except OSError:
        return False


def volume(name: str, owner: int = USER, group: int = GROUP, mode: int = 0o700) -> Path:
    """A folder that is empty at its first use."""
    path = WORK / "volumes" / name
    path.mkdir(parents=True, exist_ok=True)
    os.chown(path, owner, group)
    path.chmod(mode)
    return path


class Network:
    """The bridge, and the names that the test and all hosts can look up."""

    def __init__(self) -> None:
        self.numbers = itertools.count(2)
        self.names: Mapping[str, str] = {}
        self.files: dict[Path, Mapping[str, str]] = {}
        self.lock = threading.Lock()
        bridge = "link add bridge0 type bridge\naddress add 10.74.0.1/24 dev bridge0\nlink set bridge0 up"
        # Without an address of its own, a bridge takes one of its ports', and changes it when that host goes.
        run("ip", "-batch", "-", stdin=f"link set lo up\n{bridge}\nlink set bridge0 address 02:00:00:00:74:01\n")
        (WORK / "nsswitch.conf").write_text("hosts: files\n")
        (WORK / "nsswitch.conf").chmod(0o644)
        run("mount", "--bind", self.hosts_file("test", {}), "/etc/hosts")

    def hosts_file(self, name: str, own: Mapping[str, str]) -> Path:
        path = WORK / f"{name}.hosts"
        path.touch()
        path.chmod(0o644)
        with self.lock:
            self.files[path] = own
            self.write(path)
        return path

    def publish(self, names: Mapping[str, str]) -> None:
        with self.lock:
            self.names = names
            for path in self.files:
                self.write(path)

    def write(self, path: Path) -> None:
        names = {"localhost": "127.0.0.1", **self.names, **self.files[path]}
        with path.open("r+") as file:
            file.write("".join(f"{address} {name}\n" for name, address in names.items()).ljust(HOSTS_BYTES))


class Host:
    """A network namespace with an address that no host has had before. It always knows its own name, by default at that address."""

    def __init__(self, network: Network, name: str, own: str | None = None) -> None:
        number = next(network.numbers)
        self.name, self.namespace, self.address = name, f"host{number}", f"10.74.0.{number}"
        self.hosts = network.hosts_file(self.namespace, {name: own or self.address})
        run("ip", "netns", "add", self.namespace)
        run("ip", "link", "add", self.namespace, "up", "master", "bridge0", "type", "veth", "peer", "eth0", "netns", self.namespace)
        inside = f"link set lo up\naddress add {self.address}/24 dev eth0\nlink set eth0 up\n"
        inside += "route add default via 10.74.0.1\n"
        run("ip", "-netns", self.namespace, "-batch", "-", stdin=inside)

    def remove(self) -> None:
        run("ip", "netns", "delete", self.namespace)


class Container:
    """The settings of a container, and its main process once it is started."""

    def __init__(self, host: Host, mounts: Mapping[str, Path], env: Mapping[str, str], user: tuple[int, int] = (USER, GROUP)) -> None:
        self.host, self.mounts, self.env, self.user = host, mounts, env, user
        self.log = WORK / f"{host.name.split('.')[0]}.log"

    def wrap(self, command: Sequence[str], *options: str) -> list[str]:
        words = ["nsenter", f"--net=/run/netns/{self.host.namespace}", "bwrap", *options]
        words += ["--unshare-pid", "--as-pid-1", "--unshare-uts", "--hostname", self.host.name.split(".")[0]]
        words += ["--ro-bind", "/usr", "/usr", "--proc", "/proc", "--dev", "/dev"]
        for folder in ["bin", "lib", "lib64"]:
            words += ["--symlink", f"usr/{folder}", f"/{folder}"]
        files = {"/opt/quorate": Path(os.environ["QUORATE"]), "/etc/hosts": self.host.hosts, "/etc/nsswitch.conf": WORK / "nsswitch.conf"}
        for target, source in {**files, **self.mounts}.items():
            words += ["--dir", os.path.dirname(target), "--bind" if source.is_dir() else "--ro-bind", str(source), target]
        words += ["--remount-ro", "/", "--chdir", "/", "--clearenv"]
        for name, value in {"PATH": "/opt:/usr/bin:/usr/sbin", **self.env}.items():
            words += ["--setenv", name, value]
        return [*words, "setpriv", f"--reuid={self.user[0]}", f"--regid={self.user[1]}", "--clear-groups", *command]

    def start(self, command: Sequence[str]) -> None:
        reading, writing = os.pipe()
        with self.log.open("a") as log:
            words = self.wrap(command, "--info-fd", str(writing))
            self.process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log, pass_fds=[writing])
        os.close(writing)
        with os.fdopen(reading) as info:
            self.pid = json.load(info)["child-pid"]

    def execute(self, *command: str) -> str:
        """The output of a further command with the same settings."""
        return run(*self.wrap(command))

    def status(self) -> int | None:
        return self.process.poll()

    def stop(self, seconds: float = 60) -> int:
        """Sends SIGTERM, and SIGKILL after the time. Returns the exit status."""
        for number, patience in [(signal.SIGTERM, seconds), (signal.SIGKILL, None)]:
            with suppress(ProcessLookupError, subprocess.TimeoutExpired):
                if self.status() is None:
                    os.kill(self.pid, number)
                self.process.wait(patience)
        return self.process.wait()
