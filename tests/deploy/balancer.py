"""A rolling restart costs a pool only reconnections, through ops/haproxy.cfg and through libpq's list of hosts. Needs haproxy."""

import re
import threading
import time

import psycopg
from load import holds, only_reconnections, query
from sandbox import OPS, WORK, Container, Host, Network, answers, step, until, volume

NAMES = ["n1", "n2", "n3"]
START = ["quorate", "start", "/data"]


def has_caught_up(node: Container) -> bool:
    assert node.status() is None, f"{node.host.name} has ended"
    return answers(f"http://{node.host.name}:7480/readyz?caught-up")


def form(nodes: list[Container]) -> str:
    """Returns the settings with which a client logs in and verifies the server."""
    first = nodes[0]
    first.start(START)
    until("the first node tells the password", lambda: "told once" in first.log.read_text())
    password = re.findall(r"password (\w+) +\(of root", first.log.read_text())[0]
    login = f"port=7432 user=root dbname=postgres password={password} connect_timeout=5"
    first.env = {**first.env, "PGPASSWORD": password}
    for node in nodes[1:]:
        node.start([*START, "--join", first.execute("quorate", "cluster", "token", "create", "/data").strip()])
    replicated = "SELECT bool_and(cardinality(replicas) = 3) FROM quorate.ranges"
    until("each range has three replicas", lambda: holds(f"host=n3 {login}", replicated))
    (WORK / "ca.crt").write_text(first.execute("quorate", "cluster", "ca", "/data"))
    return f"{login} sslmode=verify-full sslrootcert={WORK / 'ca.crt'} channel_binding=require"


def restart_each(nodes: list[Container]) -> None:
    for node in nodes:
        assert node.stop() == 0
        node.start([*START, "--existing"])
        until(f"{node.host.name} has caught up", lambda: has_caught_up(node))
        # HAProxy takes a node back after two checks.
        time.sleep(3)


def cancel(conninfo: str) -> None:
    """A request to cancel is a connection of its own, which the balancer sends to another node."""
    with psycopg.connect(conninfo) as connection:
        threading.Timer(1, connection.cancel).start()
        try:
            connection.execute("SELECT pg_sleep(60)")
        except psycopg.errors.QueryCanceled:
            return
    raise AssertionError("the statement was not cancelled")


def back_up(node: Container) -> None:
    """A backup into a directory of the client needs two connections to one node, which the balancer would give to two."""
    client = Container(node.host, {"/saved": volume("saved")}, {"PGPASSWORD": node.env["PGPASSWORD"]})
    url = "postgres://root@db:7432/postgres?sslmode=require"
    client.execute("quorate", "backup", url, "/saved")
    client.execute("quorate", "restore", "/saved", url, "--database", "postgres", "--as", "restored")


def main() -> None:
    network = Network()
    # Each machine has its own name as Debian writes it into /etc/hosts.
    hosts = {name: Host(network, name, own="127.0.1.1") for name in [*NAMES, "db"]}
    network.publish({name: host.address for name, host in hosts.items()})
    flags = {"QUORATE_SQL_ADDR": "0.0.0.0:7432", "QUORATE_HTTP_ADDR": "0.0.0.0:7480", "QUORATE_SQL_NAME": "db"}
    flags |= {"QUORATE_SQL_PROXY_ADDR": "0.0.0.0:7434", "QUORATE_SQL_PROXY_FROM": hosts["db"].address}
    nodes = [Container(hosts[name], {"/data": volume(name)}, {**flags, "QUORATE_ADVERTISE": name}) for name in NAMES]
    login = form(nodes)

    step("through HAProxy")
    # No name server answers, which must take no node away.
    resolver = WORK / "resolv.conf"
    resolver.write_text("nameserver 127.0.0.1\n")
    resolver.chmod(0o644)
    haproxy = Container(hosts["db"], {"/etc/haproxy.cfg": OPS / "haproxy.cfg", "/etc/resolv.conf": resolver}, {})
    haproxy.start(["haproxy", "-dW", "-f", "/etc/haproxy.cfg"])
    balanced = f"host=db {login}"
    until("HAProxy serves", lambda: holds(balanced, "SELECT true"))
    with only_reconnections(lambda: balanced):
        restart_each(nodes)
    cancel(balanced)
    own_node = "SELECT node_id FROM pg_stat_activity WHERE pid = pg_backend_pid()"
    served = {query(balanced, own_node)[0] for _ in range(9)}
    assert len(served) == 3, f"only the nodes {served} get clients"
    own_address = "SELECT host(inet_client_addr())"
    assert query(balanced, own_address) == query(f"host=n1 {login}", own_address), "nodes see the balancer's address"
    back_up(nodes[0])
    haproxy.stop(0)

    step("through a list of hosts")
    with only_reconnections(lambda: f"host={','.join(NAMES)} load_balance_hosts=random target_session_attrs=read-write {login}"):
        restart_each(nodes)
    print("a rolling restart costs only reconnections, through HAProxy and through a list of hosts")


main()
