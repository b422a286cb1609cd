"""The default race: the throughput of requests, the time of a command, and memory."""
from __future__ import annotations

import re
import time
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path
from statistics import median
from typing import NamedTuple

from contestants import Contestant, Setup, create, running
from load import GET, NAME, PUT, VARIABLE, Load, Request, Workload
from turns import median_ratio, print_header, print_row, take_turn, titles_of

STALE_GET = Request("GET", f"{VARIABLE}?stale")
PAGE = Request("GET", "/v1/vars?prefix=app/&per_page=20")
HEALTH = Request("GET", "/v1/operator/autopilot/health")
HEALTH_AND_CLOSE = HEALTH._replace(headers=("Connection: close",))
CONFIGURATION = Request("GET", "/v1/operator/autopilot/configuration")

FIRST_SECONDS = 2
COMMANDS_PER_TURN = 5


class Row(NamedTuple):
    """A row with `requests` needs clusters that are warm for them. Any other gets new clusters in each turn."""
    title: str
    measure: Callable[[Contestant], Load | float]
    requests: tuple[Request, ...] = ()


def resident_mebibytes(cluster: Contestant) -> float:
    """Returns the memory of the largest server, because any server may have to lead."""
    statuses = [Path(f"/proc/{server.process.pid}/status").read_text() for server in cluster.servers]
    return max(int(re.findall(r"VmRSS:\s*(\d+)", status)[0]) for status in statuses) / 1024


def command_milliseconds(cluster: Contestant) -> float:
    """Each product's own command line calls its own server."""
    def run() -> float:
        start = time.perf_counter()
        answer = cluster.run(cluster.target, ["var", "get", NAME % 1], cluster.program, *cluster.tokens[:1])
        assert answer.status == "exit 0", answer
        return (time.perf_counter() - start) * 1000

    cluster.settle()
    return median(run() for _ in range(COMMANDS_PER_TURN))


def rows_of(workload: Workload, seconds: int) -> list[Row]:
    def clients(count: int) -> str:
        return "1 client" if count == 1 else f"{count} clients"

    def first_puts(callers: int) -> Row:
        title = f"first {FIRST_SECONDS} s: put, {clients(callers)}"
        return Row(title, lambda cluster: workload.measure(cluster, FIRST_SECONDS, callers, PUT))

    def warm(title: str, callers: int, request: Request) -> Row:
        title = f"{title}, {clients(callers)}"
        return Row(title, lambda cluster: workload.measure(cluster, seconds, callers, request), (request,))

    def memory_after_load(cluster: Contestant) -> float:
        for request in (PUT, GET):
            workload.measure(cluster, seconds, 64, request)
        return resident_mebibytes(cluster)

    return [
        Row("memory when idle, in MiB", resident_mebibytes), first_puts(1), first_puts(64),
        warm("warm: put", 1, PUT), warm("warm: put", 64, PUT), warm("get", 1, GET), warm("get", 64, GET),
        warm("stale get", 1, STALE_GET), warm("a page of 20", 16, PAGE),
        warm("autopilot's health", 64, HEALTH), warm("autopilot's configuration", 64, CONFIGURATION),
        warm("a new connection for each request", 16, HEALTH_AND_CLOSE),
        Row("`var get`, in ms", command_milliseconds, (GET,)), Row("memory after load, in MiB", memory_after_load, (PUT, GET))]


def print_results(title: str, turns: list[list[Load | float]]) -> None:
    def figures(results: Sequence[Load | float]) -> list[float]:
        return [result.rate if isinstance(result, Load) else result for result in results]

    def details(results: Sequence[Load | float]) -> str:
        text = f"{median(figures(results)):,.0f}"
        if isinstance(results[0], Load):
            text += f"/s; {median(load.p50 for load in results):.2f} / {median(load.p99 for load in results):.2f}"
        return text

    reference, *others = zip(*turns)
    print_row([
        title, details(reference), *(f"{median_ratio(figures(own), figures(reference)):.2f} ({details(own)})" for own in others)])


def prepare(cluster: Contestant, workload: Workload, rows: list[Row]) -> None:
    workload.fill(cluster)
    for request in dict.fromkeys(request for row in rows for request in row.requests):
        if cluster.has_jit:
            workload.warm_up(cluster, request)
        elif request == PUT:
            # The fill only creates variables, and the heap still grows when they are first replaced.
            workload.measure(cluster, FIRST_SECONDS, 64, PUT)


def race_operations(setup: Setup, workload: Workload, rows: list[Row], turns: int) -> None:
    print_header(["ratio to Nomad (own figure; p50 / p99 in ms)", *titles_of(create(setup))])
    for row in (row for row in rows if not row.requests):
        results = []
        for turn in range(turns):
            # The first election of a patient cluster would take longer than the measurement.
            with running(create(replace(setup, is_patient=False))) as clusters:
                results.append(take_turn(turn, clusters, row.measure))
        print_results(row.title, results)

    if warm_rows := [row for row in rows if row.requests]:
        with running(create(setup)) as clusters:
            for cluster in clusters:
                prepare(cluster, workload, warm_rows)
            for row in warm_rows:
                print_results(row.title, [take_turn(turn, clusters, row.measure) for turn in range(turns)])
