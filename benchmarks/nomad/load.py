"""Sends requests to a server of a cluster with wrk."""
from __future__ import annotations

import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from contestants import Contestant

NAME = "app/%07d"
VARIABLE = f"/v1/var/{NAME}"

# The length of the stamp in callers.lua.
VALUE_BYTES_MIN = 16

# A cluster is warm once its speed has stopped rising: none of the last windows is clearly faster than the best one before them.
WINDOW_SECONDS = 4
STEADY_WINDOWS = 4
RISE_TOLERANCE = 1.05

FILL_SECONDS_MAX = 3600


class Request(NamedTuple):
    method: str
    path: str
    headers: tuple[str, ...] = ()


PUT = Request("PUT", VARIABLE)
GET = Request("GET", VARIABLE)


class Load(NamedTuple):
    """The requests per second of one measurement, and two percentiles of their latency in ms."""
    rate: float
    p50: float
    p99: float


@dataclass(frozen=True)
class Workload:
    """The variables that requests go to."""
    variables: int
    value_bytes: int

    def fill(self, cluster: Contestant) -> None:
        report = self._run_wrk(cluster, FILL_SECONDS_MAX, 64, PUT, "fill")
        assert report.splitlines()[-1] == "filled", f"{cluster.title} was not filled: {report}"

    def measure(self, cluster: Contestant, seconds: int, callers: int, request: Request) -> Load:
        """Fails if any request does, because an error can be faster than the work."""
        report = self._run_wrk(cluster, seconds, callers, request)
        failures, *load = map(float, report.splitlines()[-1].split())
        assert not failures and load[0] > 0, f"{cluster.title}: requests have failed: {report}"
        return Load(*load)

    def warm_up(self, cluster: Contestant, request: Request) -> list[float]:
        """Loads a cluster until it is warm, and returns the requests per second of each window."""
        rates: list[float] = []
        while True:
            rates.append(self.measure(cluster, WINDOW_SECONDS, 64, request).rate)
            earlier, latest = rates[:-STEADY_WINDOWS], rates[-STEADY_WINDOWS:]
            if earlier and max(latest) <= max(earlier) * RISE_TOLERANCE:
                print(f"{cluster.title} is warm for {request.method} {request.path}:", *map(round, rates), file=sys.stderr)
                return rates

    def _run_wrk(self, cluster: Contestant, seconds: int, callers: int, request: Request, *more: str) -> str:
        cluster.settle()
        return subprocess.check_output([
            "wrk", "-t1", f"-c{callers}", f"-d{seconds}", "--timeout", "60", "-s", Path(__file__).with_name("callers.lua"),
            *(word for header in request.headers for word in ("-H", header)),
            f"http{'s' if cluster.certificates else ''}://{cluster.target.host}:{cluster.target.http}", "--",
            cluster.token_file, request.method, request.path, str(self.variables),
            *([str(self.value_bytes)] if request == PUT else []), *more], text=True)
