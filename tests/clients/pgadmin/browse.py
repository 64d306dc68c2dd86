"""Calls the routes of pgAdmin as its pages do. Every call must succeed; what does not depend on the server is printed."""

import json
import os
import re
import sys
import time
import urllib.error
import urllib.request
from typing import Any

GROUP = 1
# The tabs of an object, by their routes.
TABS = ["obj", "sql", "stats", "dependency", "dependent"]
CHARTS = "session_stats,tps_stats,ti_stats,to_stats,bio_stats"
# These have different members on the two servers. They are opened, but not printed. The casts of an extension have low OIDs
# in Quorate, so pgAdmin lists them only among the system's objects.
BUILT_IN = {"cast", "catalog", "role", "language", "tablespace"}
# The extension's functions are in the first of these schemas, and only Quorate has the second.
BUILT_IN_SCHEMAS = {"public", "quorate"}
# pgAdmin tells the kind of a related object by its OID alone. In Quorate a key has the OID of its index, and a rule that of its
# view, so only these kinds get the same names.
RELATED = {"check", "domain_constraints", "foreign_key", "partition", "row_security_policy", "sequence", "trigger", "type"}


class Browser:
    """A session with pgAdmin."""

    def __init__(self) -> None:
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())
        self.headers = {"Content-Type": "application/json"}
        self.failures: list[str] = []
        self.send("/browser/")
        token = re.search(r"\['csrf_token'\] = '([^']+)'", self.send("/browser/js/utils.js")[1])
        assert token, "the page has a token"
        self.headers["X-pgA-CSRFToken"] = token[1]

    def send(self, path: str, body: Any = None) -> tuple[int, str]:
        data = None if body is None else json.dumps(body).encode()
        try:
            with self.opener.open(urllib.request.Request(os.environ["PGADMIN"] + path, data, self.headers)) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def call(self, path: str, body: Any = None) -> Any:
        status, text = self.send(path, body)
        assert status == 200, f"{path}: {status} {text}"
        return json.loads(text)

    def tab(self, path: str) -> Any:
        """The content of a tab; None if pgAdmin has no such tab for this kind of object, or if it fails."""
        status, text = self.send(path)
        if status == 200:
            return json.loads(text)
        if status not in (404, 501) and "has no attribute" not in text and "Unimplemented method" not in text:
            self.failures.append(f"{path}: {status} {text[:300]}")
        return None


def route(kind: str, action: str, ids: list[int]) -> str:
    return f"/browser/{kind}/{action}/{'/'.join(map(str, ids))}"


def walk(browser: Browser, node: dict[str, Any], above: list[int], path: str, is_shown: bool) -> None:
    """Opens all tabs of a node, and then the nodes below it."""
    kind, path = node["_type"].removeprefix("coll-"), f"{path}/{node['label']}"
    is_shown = is_shown and kind not in BUILT_IN and not (kind == "schema" and node["label"] in BUILT_IN_SCHEMAS)
    if is_shown:
        print(path)
    if node["_type"].startswith("coll-"):
        ids = above
        for action in ["obj", "stats"]:
            browser.tab(route(kind, action, ids) + "/")
        below = browser.tab(route(kind, "nodes", ids) + "/")
    else:
        ids = [*above, node["_id"]]
        tabs = {action: browser.tab(route(kind, action, ids)) for action in TABS}
        if is_shown:
            show(kind, tabs)
        below = browser.tab(route(kind, "children", ids)) if node["inode"] else None
        if kind == "partition":
            # Below a partition, its id takes the place of its table's.
            ids = [*above[:-1], node["_id"]]
    children = sorted(below["data"] if below else [], key=lambda child: child["label"])
    if not is_shown and node["_type"].startswith("coll-") and kind not in BUILT_IN:
        # The catalogs have thousands of objects.
        children = children[:2]
    for child in children:
        if child["_type"] != "database" or child["label"] == os.environ["PGDATABASE"]:
            walk(browser, child, ids, path, is_shown)


def show(kind: str, tabs: dict[str, Any]) -> None:
    print("  tabs:", *(action for action, content in tabs.items() if content is not None))
    if kind in ("server", "database"):
        return
    if isinstance(tabs["sql"], str):
        sql = re.sub(r"VERSION = '[\d.]+'", "VERSION", tabs["sql"])
        print("\n".join(f"    {line}" for line in sql.splitlines() if line.strip()))
    for action in ["dependency", "dependent"]:
        related = sorted({(it["type"], it["name"]) for it in tabs[action] or [] if it["type"] in RELATED})
        # PostgreSQL checks foreign keys by triggers.
        related = [it for it in related if "RI_ConstraintTrigger" not in it[1]]
        if related:
            print(f"  {action}:", related)


def dashboard(browser: Browser, ids: str) -> None:
    charts = browser.call(f"/dashboard/dashboard_stats/{ids}?chart_names={CHARTS}")
    print("charts:", {name: list(series) for name, series in sorted(charts.items())})
    sessions = browser.call(f"/dashboard/activity/{ids}")[0]["activity"]
    print("own session:", any(it["state"] == "active" for it in sessions))
    browser.call(f"/dashboard/locks/{ids}")
    print("prepared:", browser.call(f"/dashboard/prepared/{ids}"))


def result(browser: Browser, tool: int) -> Any:
    while (data := browser.call(f"/sqleditor/poll/{tool}")["data"])["status"] == "Busy":
        time.sleep(0.05)
    assert data["status"] == "Success", data
    return data


def query_tool(browser: Browser, server: int, database: int) -> None:
    tool = 1000 + server
    browser.call(f"/sqleditor/initialize/sqleditor/{tool}/{GROUP}/{server}/{database}", {"dbname": os.environ["PGDATABASE"]})
    for sql in ["SELECT id, name, mood FROM shop.customer ORDER BY id", "SELECT sum(total), ARRAY[1, 2] FROM shop.invoice"]:
        browser.call(f"/sqleditor/query_tool/start/{tool}", {"sql": sql, "explain_plan": None})
        data = result(browser, tool)
        print(sql, [column["name"] for column in data["colinfo"]], data["result"], "keys:", data["primary_keys"])


def edit_rows(browser: Browser, server: int, database: int) -> None:
    def named(kind: str, ids: list[int], name: str) -> int:
        return int(next(it["_id"] for it in browser.call(route(kind, "nodes", ids) + "/")["data"] if it["label"] == name))

    schema = named("schema", [GROUP, server, database], "shop")
    table, tool = named("table", [GROUP, server, database, schema], "customer"), 2000 + server
    browser.call(f"/sqleditor/initialize/viewdata/{tool}/3/table/{GROUP}/{server}/{database}/{table}", {})
    browser.call(f"/sqleditor/view_data/start/{tool}")
    data = result(browser, tool)
    print("rows:", data["result"], data["primary_keys"])
    changes = {
        "updated": {"0": {"err": False, "data": {"name": " Ann "}, "primary_keys": {"id": 1}}},
        "added": {"2": {"err": False, "data": {"name": "Cy"}}},
        "added_index": {"2": "2"},
        "deleted": {"1": {"id": 2}},
        "columns": data["colinfo"],
    }
    saved = browser.call(f"/sqleditor/save/{tool}", changes)["data"]
    assert saved["status"], saved
    browser.call(f"/sqleditor/view_data/start/{tool}")
    print("edited:", result(browser, tool)["result"])


def main() -> None:
    browser, env = Browser(), os.environ
    settings: dict[str, Any] = {"host": env["PGHOST"], "port": int(env["PGPORT"]), "db": env["PGDATABASE"], "username": env["PGUSER"]}
    settings |= {"role": None, "connection_params": []}
    created = browser.call(f"/browser/server/obj/{GROUP}/", {"name": env["SERVER"], "connect_now": True, **settings})
    node = created["node"]
    assert node["connected"], node
    server = int(node["_id"])
    browser.call(route("server", "connect", [GROUP, server]), {"password": "trusted"})
    databases = browser.call(route("database", "nodes", [GROUP, server]) + "/")["data"]
    database = next(it["_id"] for it in databases if it["label"] == env["PGDATABASE"])
    dashboard(browser, str(server))
    dashboard(browser, f"{server}/{database}")
    print("settings:", any(it["name"] == "max_connections" for it in browser.call(f"/dashboard/config/{server}")))
    for tab in ["log_formats", "replication_stats", "replication_slots"]:
        browser.call(f"/dashboard/{tab}/{server}")
    walk(browser, {**node, "label": "server"}, [GROUP], "", True)
    query_tool(browser, server, database)
    edit_rows(browser, server, database)
    if browser.failures:
        sys.exit("\n".join(browser.failures))


main()
