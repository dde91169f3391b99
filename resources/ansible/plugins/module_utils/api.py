# SPDX-License-Identifier: GPL-2.0-or-later
"""The HTTP API. A read is repeated on another node; a change is never sent twice."""
from __future__ import annotations

import http.client
import json
import re
import ssl
import time
from typing import Any, Dict
from urllib.parse import urlsplit

Json = Dict[str, Any]
PORT, CONNECT_S, REPLY_S, FAILOVER_S = 7403, 10, 150, 90
UNAVAILABLE = 0, 502, 503, 504


class Failure(Exception):
    def __init__(self, text: str, status: int = 400) -> None:
        """status: of HTTP; 0 if there was no reply."""
        super().__init__(text)
        self.status = status


class Api:
    def __init__(self, urls: list[str], token: str, ca_file: str | None) -> None:
        self.urls, self.token, self.url = [url.strip() for url in urls], token.strip(), ""
        if not re.fullmatch(r"hf_[0-9a-f]+", self.token):
            raise Failure("token: expected hf_ and hexadecimal digits, as `token create` prints")
        for url in self.urls or [""]:
            if not re.fullmatch(r"https://([\w.-]+|\[[0-9a-fA-F:]+\])(:\d{1,5})?/?", url):
                raise Failure(f"URL '{url}': expected https://NODE:{PORT}")
        try:
            self.tls = ssl.create_default_context(cafile=ca_file)
        except OSError as error:
            raise Failure(f"ca_file {ca_file}: {error}") from error
        self.node_choose()

    def exchange(self, verb: str, members: Json) -> tuple[int, Json]:
        try:
            place = urlsplit(self.url)
            link = http.client.HTTPSConnection(place.hostname or "", place.port or PORT,
                                               timeout=CONNECT_S, context=self.tls)
            link.connect()
            with link.sock:
                link.sock.settimeout(REPLY_S)
                link.request("POST", f"/api/v1/{verb}", json.dumps(members),
                             {"Content-Type": "application/json",
                              "Authorization": f"Bearer {self.token}"})
                response = link.getresponse()
                return response.status, dict(json.load(response))
        except (OSError, ValueError, TypeError, http.client.HTTPException) as error:
            return 0, {"error": str(error)}

    def send(self, verb: str, members: Json) -> Json:
        end = time.monotonic() + FAILOVER_S
        status, reply = self.exchange(verb, members)
        while status == 429 and time.monotonic() < end:  # the request was not passed on
            time.sleep(1)
            status, reply = self.exchange(verb, members)
        if status != 200:
            raise Failure(f"{self.url}: {verb}: {reply.get('error', status)}", status)
        return reply

    def node_choose(self) -> None:
        """A node without quorum answers with a state that may be outdated."""
        causes = []
        for self.url in self.urls:
            try:
                if self.send("summary", {}).get("quorate"):
                    return
                causes.append(f"{self.url}: no quorum")
            except Failure as failure:
                if failure.status not in UNAVAILABLE:
                    raise
                causes.append(str(failure))
        raise Failure("; ".join(causes), 503)

    def read(self, verb: str, **members: Any) -> Json:
        end, failed = time.monotonic() + FAILOVER_S, False
        while True:
            try:
                if failed:
                    self.node_choose()
                return self.send(verb, members)
            except Failure as failure:
                if failure.status not in UNAVAILABLE or time.monotonic() > end:
                    raise
            failed = True
            time.sleep(2)

    def change(self, verb: str, members: Json, timeout_s: int) -> None:
        """Returns when the task is done."""
        end = time.monotonic() + timeout_s
        task_id = self.send(verb, members).get("job")
        while task_id:
            task = self.read("job", id=task_id, wait_ms=5000)["job"]
            if task["state"] == "done":
                return
            if task["state"] == "failed":
                raise Failure(f"{verb}: {task['text']}")
            if time.monotonic() > end:
                raise Failure(f"{verb}: not done after {timeout_s} s; task {task_id} continues")

    def vms(self) -> list[Json]:
        rows: list[Json] = []
        page: Json = {"next": 0}
        while page["next"] is not None:
            page = self.read("vm-list", **{"from": page["next"]})
            rows += page["vms"]
        return rows


def named(items: list[Json], name: str) -> Json | None:
    return next((item for item in items if item["name"] == name), None)
