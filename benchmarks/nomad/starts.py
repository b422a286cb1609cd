"""Races new clusters: until they are healthy, and until they are warm."""
from __future__ import annotations

import resource
import time
from dataclasses import replace
from statistics import median

from contestants import Contestant, Setup, create, discarding, running
from load import PUT, STEADY_WINDOWS, WINDOW_SECONDS, Workload
from turns import median_ratio, print_header, print_row, take_turn, titles_of


def cpu_of_ended_children() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def time_start(cluster: Contestant) -> tuple[float, float]:
    """Returns the seconds until a new cluster is healthy, and the CPU time of each server until then."""
    def is_healthy() -> bool:
        health = cluster.read(cluster.servers[0], "/v1/operator/autopilot/health")
        return bool(health) and health["FailureTolerance"] == len(cluster.servers) // 2

    with discarding([cluster]):
        cluster.initialize()
        cpu = cpu_of_ended_children()
        start = time.perf_counter()
        cluster.start_servers()
        cluster.wait_until("a healthy cluster", is_healthy)
        elapsed = time.perf_counter() - start
    return elapsed, (cpu_of_ended_children() - cpu) / len(cluster.servers)


def race_starts(setup: Setup, turns: int) -> None:
    print_header(["healthy after, in s (CPU of each)", *titles_of(create(setup))])
    for title, has_delay in (("defaults", True), ("--formation-delay 0s", False)):
        variant = replace(setup, is_patient=False, has_formation_delay=has_delay)
        results = [take_turn(turn, create(variant), time_start) for turn in range(turns)]
        print_row([title, *("{:.1f} ({:.2f})".format(*map(median, zip(*runs))) for runs in zip(*results))])


def race_cold(setup: Setup, workload: Workload, turns: int) -> None:
    def measure(cluster: Contestant) -> tuple[float, float, int]:
        """Returns the puts per second in the first window and when warm, and the seconds for which they rose."""
        with running([cluster]):
            rates = workload.warm_up(cluster, PUT)
        return rates[0], median(rates[-STEADY_WINDOWS:]), (len(rates) - STEADY_WINDOWS) * WINDOW_SECONDS

    results = [take_turn(turn, create(setup), measure) for turn in range(turns)]
    print_header(["puts/s of 64 clients", f"first {WINDOW_SECONDS} s", "warm", "ratio", "warm after"])
    for title, runs in zip(titles_of(create(setup)), zip(*results)):
        cold, warm, seconds = zip(*runs)
        print_row([
            title, f"{median(cold):,.0f}", f"{median(warm):,.0f}", f"{median_ratio(cold, warm):.2f}", f"{median(seconds):.0f} s"])
