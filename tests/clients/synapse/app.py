"""Registers two users, who talk in a room and search it, through the client API of a server on loopback."""

import json
import os
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from contextlib import closing
from typing import Any

import psycopg2

BASE = f"http://127.0.0.1:{sys.argv[1]}/_matrix/client"
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))
MESSAGES = ["The ferries leave at nine", "Which ferry goes to the island?", "Bring sandwiches", "Islands, ferries and more ferries"]


def call(method: str, path: str, token: str = "", body: object = None) -> Any:
    data = None if body is None else json.dumps(body).encode()
    headers = {"Authorization": f"Bearer {token}"} if token else {}
    with DIRECT.open(urllib.request.Request(BASE + path, data, headers, method=method), timeout=120) as answer:
        return json.load(answer)


def wait_until(is_done: Callable[[], bool], what: str) -> None:
    deadline = time.monotonic() + 240
    while not is_done():
        if time.monotonic() > deadline or not os.path.exists(f"/proc/{sys.argv[2]}"):
            sys.exit(f"Synapse has not {what}")
        time.sleep(0.5)


def is_listening() -> bool:
    try:
        return bool(call("GET", "/versions"))
    except (urllib.error.URLError, ConnectionError):
        return False


def is_updated() -> bool:
    with closing(psycopg2.connect("")) as connection, connection.cursor() as cursor:
        cursor.execute("SELECT FROM background_updates")
        return bool(cursor.rowcount == 0)


def register(name: str) -> str:
    body = {"username": name, "password": "a long password", "auth": {"type": "m.login.dummy"}}
    return str(call("POST", "/v3/register", body=body)["access_token"])


def search(token: str, term: str, order: str) -> None:
    body = {"search_categories": {"room_events": {"search_term": term, "order_by": order}}}
    found = call("POST", "/v3/search", token, body)["search_categories"]["room_events"]
    hits = [(hit["rank"], hit["result"]["content"].get("body", "")) for hit in found["results"]]
    print(term, found["count"], hits if order == "recent" else sorted(hits), sorted(found["highlights"]))


def colleagues(token: str) -> list[str]:
    return [user["user_id"] for user in call("POST", "/v3/user_directory/search", token, {"search_term": "bo"})["results"]]


wait_until(is_listening, "started")
wait_until(is_updated, "finished its background updates")
ann, bob = register("ann"), register("bob")
room = call("POST", "/v3/createRoom", ann, {"name": "Outing", "invite": ["@bob:example.invalid"]})["room_id"]
call("POST", f"/v3/join/{room}", bob, {})
for number, text in enumerate(MESSAGES):
    message = {"msgtype": "m.text", "body": text}
    event = call("PUT", f"/v3/rooms/{room}/send/m.room.message/{number}", (ann, bob)[number % 2], message)["event_id"]
call("POST", f"/v3/rooms/{room}/receipt/m.read/{event}", ann, {})

timeline = call("GET", "/v3/sync", bob)["rooms"]["join"][room]["timeline"]["events"]
print([(event["sender"], event["content"].get("body", event["type"])) for event in timeline])
print([event["content"].get("body") for event in call("GET", f"/v3/rooms/{room}/messages?dir=b&limit=3", ann)["chunk"]])
search(bob, "ferry", "rank")
search(ann, "island -goes", "recent")
search(ann, '"bring sandwiches" or nine', "recent")
wait_until(lambda: bool(colleagues(ann)), "filled its directory of users")
print(colleagues(ann))
