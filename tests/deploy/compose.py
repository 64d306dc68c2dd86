"""Runs the services of ops/compose.yaml as Compose reads them: their commands, environment, secrets and volumes. Needs docker-compose.

They must form a cluster that asks for the password, find it again at new addresses, and not form another when a volume is lost.
"""

import json
import secrets
import shutil
from typing import Any

from load import holds, query
from psycopg.conninfo import make_conninfo
from sandbox import ENTRYPOINT, OPS, WORK, Container, Host, Network, run, step, until, volume

GIVEN = {"CLUSTER_SECRET": secrets.token_hex(32), "ROOT_PASSWORD": "it's a $ecret"}
# A key that this test would ignore is an error. Images are not built, ports not forwarded, and a service that ends is not restarted.
KNOWN = {"command", "entrypoint", "environment", "secrets", "volumes", "networks", "stop_grace_period", "build", "ports", "restart"}
NODES = ["n1", "n2", "n3"]


def login(host: str, password: str = GIVEN["ROOT_PASSWORD"]) -> str:
    return make_conninfo("port=7432 user=root dbname=postgres sslmode=require connect_timeout=5", host=host, password=password)


def create(project: Any, host: Host) -> Container:
    service = project["services"][host.name]
    assert set(service) <= KNOWN, set(service) - KNOWN
    mounts = {mount["target"]: volume(mount["source"]) for mount in service.get("volumes", [])}
    for secret in service["secrets"]:
        file = WORK / f"{secret['source']}.secret"
        file.write_text(GIVEN[project["secrets"][secret["source"]]["environment"]])
        file.chmod(0o444)
        mounts[secret["target"]] = file
    # `config` prints a file that can be read again, with its dollar signs doubled.
    return Container(host, mounts, {name: value.replace("$$", "$") for name, value in service["environment"].items()})


def up(project: Any, network: Network) -> list[Container]:
    """Starts all services at new addresses, and returns the nodes once `init` has ended and all serve."""
    hosts = [Host(network, name) for name in project["services"]]
    network.publish({host.name: host.address for host in hosts})
    containers = {host.name: create(project, host) for host in hosts}
    for name, container in containers.items():
        service = project["services"][name]
        container.start([*(service.get("entrypoint") or ENTRYPOINT), *service["command"]])
    init = containers.pop("init")
    until("init ends", lambda: init.status() is not None)
    assert init.status() == 0, init.log.read_text()
    for name in NODES:
        until(f"{name} serves", lambda: holds(login(name), "SELECT true"))
    return list(containers.values())


def down(nodes: list[Container]) -> None:
    for node in nodes:
        assert node.stop() == 0, f"{node.host.name} has not stopped gracefully"


def main() -> None:
    network = Network()
    project = json.loads(run("docker-compose", "--file", OPS / "compose.yaml", "config", "--format", "json", env=GIVEN))

    step("the first start")
    nodes = up(project, network)
    query(login("n2"), "CREATE TABLE t AS SELECT 42 AS n")
    assert not holds(login("n3", "wrong"), "SELECT true"), "a wrong password is accepted"
    replicated = "SELECT bool_and(cardinality(replicas) = 3 AND lagging = '{}') FROM quorate.ranges"
    until("each range has three replicas", lambda: holds(login("n1"), replicated))
    down(nodes)

    step("at new addresses")
    nodes = up(project, network)
    assert query(login("n3"), "SELECT n FROM t") == [42]
    assert query(login("n3"), "SELECT count(*) FROM quorate.nodes") == [3]
    down(nodes)

    step("without the volume of n1")
    shutil.rmtree(volume("n1"))
    nodes = up(project, network)
    assert query(login("n1"), "SELECT n FROM t") == [42]
    down(nodes)
    print("the services form one cluster, and keep it over new addresses and a lost volume")


main()
