"""Lets RaftSim and Nomad take turns at the same work, and prints medians. See run."""
import argparse
import json
import re
import resource
import shutil
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import median

from clusters import NomadCluster, RaftSimCluster

BODY = json.dumps({"Items": {"value": "x" * 256}})
VARIABLE = "/v1/var/app/%05d"
WORK = [
    ("put", 1, "PUT", VARIABLE, BODY), ("put", 64, "PUT", VARIABLE, BODY), ("get", 1, "GET", VARIABLE),
    ("get", 64, "GET", VARIABLE), ("get with `stale`", 1, "GET", VARIABLE + "?stale"),
    ("a page of 20", 16, "GET", "/v1/vars?prefix=app/&per_page=20"),
    ("autopilot's health", 64, "GET", "/v1/operator/autopilot/health")]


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


class DefaultRaftSim(RaftSimCluster):
    """With the default timeouts, too. Its program may be a self-contained executable."""
    options = ()

    def command_of(self, server):
        command = super().command_of(server)
        if Path(self.program).suffix != ".dll":
            command.remove("dotnet")
        return [*command[:command.index("--election-timeout")], *self.options]


def fill(cluster):
    cluster.settle()

    def put(number):
        return cluster.send(cluster.roles["leader"], "PUT", VARIABLE % number, BODY).status == "200"

    cluster.wait_until("the first write", lambda: put(1))
    with ThreadPoolExecutor(16) as callers:
        assert all(callers.map(put, range(1, 10001))), "a write has failed"


def rate(cluster, seconds, callers, *request):
    cluster.settle()
    report = subprocess.check_output(
        ["wrk", "-t1", f"-c{callers}", f"-d{seconds}", "-s", Path(__file__).with_name("callers.lua"),
         f"http://127.0.0.1:{cluster.roles['leader'].http}", "--", *request], text=True)
    assert "Non-2xx" not in report or "health" in request[1], report
    return float(re.search(r"Requests/sec: *(\S+)", report)[1])


def milliseconds(cluster, program):
    start = time.perf_counter()
    assert cluster.run(cluster.roles["leader"], ["var", "get", "app/00001"], program).status == "exit 0"
    return (time.perf_counter() - start) * 1000


def cpu_of_ended_children():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def time_start(cluster):
    """Returns the seconds until a new cluster is healthy, and the CPU time of each server until then."""
    def is_healthy():
        health = cluster.read(cluster.servers[0], "/v1/operator/autopilot/health")
        return health and health["FailureTolerance"] == 1

    cpu = cpu_of_ended_children()
    start = time.perf_counter()
    cluster.start()
    cluster.wait_until("a healthy cluster", is_healthy)
    elapsed = time.perf_counter() - start
    cluster.kill(cluster.servers)
    for server in cluster.servers:
        shutil.rmtree(cluster.folder / server.name)
    return elapsed, (cpu_of_ended_children() - cpu) / len(cluster.servers)


def race_starts(clusters, given):
    print_header(["healthy after, in s (CPU of each)", *(f"`{cluster.folder.name}`" for cluster in clusters)])
    for flags in ((), ("--formation-delay", "0s")):
        for cluster in clusters[1:]:
            cluster.options = flags
        turns = [[time_start(cluster) for cluster in clusters] for _ in range(given.turns)]
        cells = [f"{median(one[0] for one in runs):.1f} ({median(one[1] for one in runs):.2f})" for runs in zip(*turns)]
        print(f"| {' '.join(flags) or 'defaults'} | {' | '.join(cells)} |", flush=True)


def print_header(titles):
    print("| " + " | ".join(titles) + " |\n" + "|---" * len(titles) + "|")


def race(clusters, given):
    ours = clusters[1:]
    for cluster in clusters:
        cluster.start()
        fill(cluster)

    # The just-in-time compiler needs this time while all processors are busy.
    for cluster in ours:
        for _, *work in WORK:
            rate(cluster, 4, *work)
    print_header(["", "callers", "Nomad, requests/s", *(f"`{cluster.folder.name}`" for cluster in ours)])
    for title, *work in WORK:
        turns = [[rate(cluster, 1, *work) for cluster in clusters] for _ in range(given.turns)]
        ratios = [f"{median(turn[column] / turn[0] for turn in turns):.2f}" for column in range(1, len(clusters))]
        print(f"| {title} | {work[0]} | {median(turn[0] for turn in turns):,.0f} | {' | '.join(ratios)} |", flush=True)

    print()
    print_header(["`var get` in ms, beside", "RaftSim", "other", "ratio"])
    for other in [None, *given.against]:
        turns = [[milliseconds(ours[0], program) for program in (given.program, other)] for _ in range(3 * given.turns)]
        own, others = zip(*turns)
        print(f"| {other or 'Nomad'} | {median(own):,.0f} | {median(others):,.0f} | {median(a / b for a, b in turns):.2f} |")


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    for name in ("nomad", "program", "work"):
        parser.add_argument(name)
    parser.add_argument("--turns", type=int, default=5)
    parser.add_argument("--against", action="append", default=[], type=lambda path: Path(path).resolve())
    parser.add_argument("--start", action="store_true")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    builds = [("", options.program), *((f"-other{number}", path) for number, path in enumerate(options.against, 1))]
    nomad, raftsim = (DefaultNomad, DefaultRaftSim) if options.start else (PlainNomad, RaftSimCluster)
    contestants = [nomad("nomad", f"{options.work}/nomad", options.nomad, None)] + [
        raftsim(engine, f"{options.work}/{engine}{suffix}", options.nomad, None, program)
        for suffix, program in builds for engine in ("builtin", "dotnext")]
    try:
        if options.start:
            race_starts(contestants, options)
        else:
            race(contestants, options)
    finally:
        for one in contestants:
            one.kill(one.servers)
