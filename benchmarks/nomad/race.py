"""Lets RaftSim and Nomad take turns at the same work, and prints medians. See run."""
import argparse
import json
import resource
import shutil
import signal
import subprocess
import sys
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from pathlib import Path
from statistics import median
from typing import NamedTuple

from clusters import Cluster, NomadCluster, RaftSimCluster
from waiters import change_all, leader_cpu, waiting

BODY = json.dumps({"Items": {"value": "x" * 256}})
VARIABLE = "/v1/var/app/%05d"
WORK = [
    ("put", 1, "PUT", VARIABLE, BODY), ("put", 64, "PUT", VARIABLE, BODY), ("get", 1, "GET", VARIABLE),
    ("get", 64, "GET", VARIABLE), ("get with `stale`", 1, "GET", VARIABLE + "?stale"),
    ("a page of 20", 16, "GET", "/v1/vars?prefix=app/&per_page=20"),
    ("autopilot's health", 64, "GET", "/v1/operator/autopilot/health")]

# A cluster is warm once its speed has stopped rising: none of the last windows is clearly faster than the best one before them.
WINDOW_SECONDS = 4
STEADY_WINDOWS = 4
RISE_TOLERANCE = 1.05

# With blocking queries, the times are fixed, so that the run is short.
WAITERS_WARM_UP_SECONDS = 10
WAITERS_SECONDS = 2
WAITERS_CALLERS = (1, 64)


class Load(NamedTuple):
    """The requests per second of one measurement, and two percentiles of their latency in ms."""
    rate: float
    p50: float
    p99: float


class WarmUp(NamedTuple):
    """A new cluster's puts per second in its first window and when warm, and the seconds for which they rose."""
    cold: float
    warm: float
    seconds: int


class PlainNomad(NomadCluster):
    """Without the metrics for Prometheus, which the tests turn on and which cost it time."""

    def command_of(self, server):
        command = super().command_of(server)
        plain = self.folder / f"{server.name}-common.hcl"
        plain.write_text(command[3].read_text().replace("prometheus_metrics = true", ""))
        return [*command[:3], plain, *command[4:]]


class DefaultNomad(PlainNomad):
    """With the default election timeout, which the tests relax."""

    def command_of(self, server):
        command = super().command_of(server)
        command[3].write_text(command[3].read_text().replace("raft_multiplier = 5", ""))
        return command


class AnyBuild(RaftSimCluster):
    """Its program may be a self-contained executable."""

    def command_of(self, server):
        command = super().command_of(server)
        if Path(self.program).suffix != ".dll":
            command.remove("dotnet")
        return command


class DefaultRaftSim(AnyBuild):
    """With the default timeouts, which the tests relax."""
    options = ()

    def command_of(self, server):
        command = super().command_of(server)
        return [*command[:command.index("--election-timeout")], *self.options]


class UnlimitedNomad(PlainNomad):
    """Admits any number of connections from one address."""

    def command_of(self, server):
        command = super().command_of(server)
        command[3].write_text(command[3].read_text() + "limits { http_max_conns_per_client = 0 }\n")
        return command


class UnlimitedRaftSim(AnyBuild):
    """Admits as many connections as the limit of open files allows."""

    def command_of(self, server):
        return [*super().command_of(server), "--http-connections-max", "1000000"]


def put(cluster: Cluster, number: int) -> bool:
    return cluster.send(cluster.roles["leader"], "PUT", VARIABLE % number, BODY).status == "200"


def await_first_write(cluster: Cluster) -> None:
    cluster.settle()
    cluster.wait_until("the first write", lambda: put(cluster, 1))


def fill(cluster):
    await_first_write(cluster)
    with ThreadPoolExecutor(16) as callers:
        assert all(callers.map(lambda number: put(cluster, number), range(1, 10001))), "a write has failed"


def measure(cluster: Cluster, seconds: int, callers: int, *request: str) -> Load:
    cluster.settle()
    report = subprocess.check_output(
        ["wrk", "-t1", f"-c{callers}", f"-d{seconds}", "-s", Path(__file__).with_name("callers.lua"),
         f"http://127.0.0.1:{cluster.roles['leader'].http}", "--", *request], text=True)
    assert "Non-2xx" not in report or "health" in request[1], report
    return Load(*map(float, report.splitlines()[-1].split()))


def warm_up(cluster: Cluster, callers: int, *request: str) -> list[float]:
    """Loads a cluster until it is warm, and returns the requests per second of each window."""
    rates: list[float] = []
    while True:
        rates.append(measure(cluster, WINDOW_SECONDS, callers, *request).rate)
        earlier, latest = rates[:-STEADY_WINDOWS], rates[-STEADY_WINDOWS:]
        if earlier and max(latest) <= max(earlier) * RISE_TOLERANCE:
            print(f"{cluster.folder.name} is warm for {request[0]} {request[1]}:", *map(round, rates), file=sys.stderr)
            return rates


def milliseconds(cluster, program):
    start = time.perf_counter()
    assert cluster.run(cluster.roles["leader"], ["var", "get", "app/00001"], program).status == "exit 0"
    return (time.perf_counter() - start) * 1000


def cpu_of_ended_children():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def discard(cluster: Cluster) -> None:
    """Kills the servers and deletes their data, so that the next start forms a new cluster."""
    cluster.kill(cluster.servers)
    for server in cluster.servers:
        shutil.rmtree(cluster.folder / server.name)


def time_start(cluster):
    """Returns the seconds until a new cluster is healthy, and the CPU time of each server until then."""
    def is_healthy():
        health = cluster.read(cluster.servers[0], "/v1/operator/autopilot/health")
        return health and health["FailureTolerance"] == 1

    cluster.initialize()
    cpu = cpu_of_ended_children()
    start = time.perf_counter()
    cluster.start_servers()
    cluster.wait_until("a healthy cluster", is_healthy)
    elapsed = time.perf_counter() - start
    discard(cluster)
    return elapsed, (cpu_of_ended_children() - cpu) / len(cluster.servers)


def race_starts(clusters, given):
    print_header(["healthy after, in s (CPU of each)", *(f"`{cluster.folder.name}`" for cluster in clusters)])
    for flags in ((), ("--formation-delay", "0s")):
        for cluster in clusters[1:]:
            cluster.options = flags
        turns = [[time_start(cluster) for cluster in clusters] for _ in range(given.turns)]
        cells = [f"{median(one[0] for one in runs):.1f} ({median(one[1] for one in runs):.2f})" for runs in zip(*turns)]
        print(f"| {' '.join(flags) or 'defaults'} | {' | '.join(cells)} |", flush=True)


def measure_warm_up(cluster: Cluster) -> WarmUp:
    cluster.start()
    await_first_write(cluster)
    rates = warm_up(cluster, 64, "PUT", VARIABLE, BODY)
    discard(cluster)
    return WarmUp(rates[0], median(rates[-STEADY_WINDOWS:]), (len(rates) - STEADY_WINDOWS) * WINDOW_SECONDS)


def race_cold(clusters: list[Cluster], given: argparse.Namespace) -> None:
    turns = [[measure_warm_up(cluster) for cluster in clusters] for _ in range(given.turns)]
    print_header(["puts/s of 64 clients", f"first {WINDOW_SECONDS} s", "warm", "ratio", "warm after"])
    for cluster, runs in zip(clusters, zip(*turns)):
        cold, warm, seconds = map(median, zip(*runs))
        ratio = median(run.cold / run.warm for run in runs)
        print(f"| `{cluster.folder.name}` | {cold:,.0f} | {warm:,.0f} | {ratio:.2f} | {seconds:.0f} s |")


def measure_puts(cluster: Cluster, callers: int) -> tuple[float, float]:
    """Returns the puts per second, and the leader's CPU time for each in microseconds."""
    cpu = leader_cpu(cluster)
    rate = measure(cluster, WAITERS_SECONDS, callers, "PUT", VARIABLE, BODY).rate
    return rate, (leader_cpu(cluster) - cpu) / (rate * WAITERS_SECONDS) * 1e6


def race_waiters(clusters: list[Cluster], given: argparse.Namespace) -> None:
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    for cluster in clusters:
        cluster.start()
    for cluster in clusters:
        await_first_write(cluster)
        change_all(cluster, given.waiters)
    for cluster in clusters[1:]:
        with waiting(cluster, given.waiters):
            for callers in reversed(WAITERS_CALLERS):
                measure(cluster, WAITERS_WARM_UP_SECONDS, callers, "PUT", VARIABLE, BODY)

    without, beside = defaultdict(list), defaultdict(list)
    for _ in range(given.turns):
        for cluster in clusters:
            for results, queries in ((without, nullcontext()), (beside, waiting(cluster, given.waiters))):
                with queries:
                    for callers in WAITERS_CALLERS:
                        results[cluster, callers].append(measure_puts(cluster, callers))

    print_header([f"beside {given.waiters:,} blocking queries", "clients", "puts/s", "ratio to Nomad",
                  "leader's CPU per put in µs", "without them", "ratio"])
    for (cluster, callers), runs in beside.items():
        rates, costs = zip(*runs)
        base = [cost for _, cost in without[cluster, callers]]
        lead = median(rate / other for rate, (other, _) in zip(rates, beside[clusters[0], callers]))
        print(f"| `{cluster.folder.name}` | {callers} | {median(rates):,.0f} | {lead:.2f} | {median(costs):,.0f} "
              f"| {median(base):,.0f} | {median(cost / other for cost, other in zip(costs, base)):.2f} |")


def format_latency(loads: tuple[Load, ...]) -> str:
    return f"{median(load.p50 for load in loads):.2f} / {median(load.p99 for load in loads):.2f}"


def print_header(titles):
    print("| " + " | ".join(titles) + " |\n" + "|---" * len(titles) + "|")


def race(clusters, given):
    ours = clusters[1:]
    for cluster in clusters:
        cluster.start()
        fill(cluster)

    # Nomad has no just-in-time compiler, and starts warm.
    distinct_requests = dict.fromkeys(tuple(request) for _, _, *request in WORK)
    for cluster in ours:
        for request in distinct_requests:
            warm_up(cluster, 64, *request)
    print_header(["with p50 / p99 in ms", "clients", "Nomad, requests/s", *(f"`{cluster.folder.name}`" for cluster in ours)])
    for title, *work in WORK:
        turns = [[measure(cluster, 1, *work) for cluster in clusters] for _ in range(given.turns)]
        reference, *columns = zip(*turns)
        cells = [f"{median(load.rate for load in reference):,.0f} ({format_latency(reference)})"]
        for loads in columns:
            ratio = median(own.rate / other.rate for own, other in zip(loads, reference))
            cells.append(f"{ratio:.2f} ({format_latency(loads)})")
        print(f"| {title} | {work[0]} | {' | '.join(cells)} |", flush=True)

    print()
    print_header(["`var get` in ms, beside", "RaftSim", "other", "ratio"])
    for other in [None, *(path for path in given.against if path.suffix == ".dll")]:
        turns = [[milliseconds(ours[0], program) for program in (given.program, other)] for _ in range(3 * given.turns)]
        own, others = zip(*turns)
        print(f"| {other or 'Nomad'} | {median(own):,.0f} | {median(others):,.0f} | {median(a / b for a, b in turns):.2f} |")


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    for name in ("nomad", "program", "work"):
        parser.add_argument(name)
    parser.add_argument("--turns", type=int, default=5)
    parser.add_argument("--against", action="append", default=[], type=lambda path: Path(path).resolve())
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--start", action="store_true")
    mode.add_argument("--cold", action="store_true")
    mode.add_argument("--waiters", type=int)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    builds = [("", options.program), *((f"-other{number}", path) for number, path in enumerate(options.against, 1))]
    nomad, raftsim = (DefaultNomad, DefaultRaftSim) if options.start else (PlainNomad, AnyBuild)
    if options.waiters:
        nomad, raftsim = UnlimitedNomad, UnlimitedRaftSim
    contestants = [nomad("nomad", f"{options.work}/nomad", options.nomad, None)] + [
        raftsim(engine, f"{options.work}/{engine}{suffix}", options.nomad, None, program)
        for suffix, program in builds for engine in ("builtin", "dotnext")]
    try:
        if options.start:
            race_starts(contestants, options)
        elif options.cold:
            race_cold(contestants, options)
        elif options.waiters:
            race_waiters(contestants, options)
        else:
            race(contestants, options)
    finally:
        for one in contestants:
            one.kill(one.servers)
