"""Linux network namespaces on one bridge, one for each server of a cluster, so that its link can be cut."""
from __future__ import annotations

import itertools
import subprocess
from pathlib import Path

from clusters import Server

_subnets = itertools.count(1)


def ip(arguments: str, launcher: tuple[str, ...] = ()) -> None:
    subprocess.run([*launcher, "ip", *arguments.split()], check=True)


def prepare_namespace() -> None:
    """Checks that this process has no route, so that new links cannot disturb a real network, and turns loopback on."""
    assert len(Path("/proc/net/route").read_text().splitlines()) <= 1, "--cut needs an empty network namespace"
    ip("link set lo up")


class Network:
    """Gives each server its address."""

    def __init__(self, servers: list[Server]) -> None:
        self._subnet = next(_subnets)
        self._bridge = f"bridge{self._subnet}"

        # A namespace exists as long as a process is in it.
        self._holders: dict[Server, subprocess.Popen[bytes]] = {}

        # Without an address of its own, a bridge takes that of a link, and changes it when that link is cut.
        ip(f"link add {self._bridge} address 02:00:00:00:00:01 up type bridge")
        ip(f"address add 10.0.{self._subnet}.254/24 dev {self._bridge}")
        for number, server in enumerate(servers, 1):
            server.host = f"10.0.{self._subnet}.{number}"
            self._add(server)

    def launcher_of(self, server: Server) -> tuple[str, ...]:
        """Returns the words that start a program in the namespace of a server."""
        return "nsenter", "--net", f"--target={self._holders[server].pid}"

    def cut(self, server: Server) -> None:
        """Drops all packets from and to a server. Its interface stays up, so no socket reports an error."""
        ip(f"link set {self._link_of(server)} nomaster")

    def connect(self, server: Server) -> None:
        ip(f"link set {self._link_of(server)} master {self._bridge}")

    def close(self) -> None:
        for holder in self._holders.values():
            holder.communicate()

    def _link_of(self, server: Server) -> str:
        return f"link{self._subnet}-{server.name}"

    def _add(self, server: Server) -> None:
        holder = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self._holders[server] = holder
        assert holder.stdout.readline(), "no network namespace can be created"
        ip(f"link add {self._link_of(server)} up type veth peer name eth0 netns {holder.pid}")
        for step in (f"address add {server.host}/24 dev eth0", "link set eth0 up", "link set lo up"):
            ip(step, self.launcher_of(server))
        self.connect(server)
