"""A cluster of etcd with its default settings, called through its JSON gateway."""
from __future__ import annotations

import json
from base64 import b64encode
from pathlib import Path

from clusters import POLL_SECONDS, Server
from contestants import Contestant


class Etcd(Contestant):
    def command_of(self, server: Server) -> list[str | Path]:
        client, peer = f"http://{server.host}:{server.http}", f"http://{server.host}:{server.raft}"
        return [
            "etcd", "--name", server.name, "--data-dir", server.name, "--logger", "zap", "--log-level", "error",
            "--listen-client-urls", client, "--advertise-client-urls", client,
            "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
            "--initial-cluster", ",".join(f"{one.name}=http://{one.host}:{one.raft}" for one in self.servers)]

    def write_of(self, value: str) -> tuple[str, str, str]:
        put = {"key": b64encode(b"probe").decode(), "value": b64encode(value.encode()).decode()}
        return "POST", "/v3/kv/put", json.dumps(put)

    def _is_settled(self) -> bool:
        answers = [self.send(server, "POST", "/v3/maintenance/status", "{}", seconds=POLL_SECONDS) for server in self.servers]
        if any(answer.status != "200" for answer in answers):
            return False
        statuses = [answer.json() for answer in answers]
        self.roles = {
            "leader": server for server, status in zip(self.servers, statuses)
            if status.get("leader") == status["header"]["member_id"]}
        return bool(self.roles) and len({(status.get("leader"), status.get("raftAppliedIndex")) for status in statuses}) == 1
