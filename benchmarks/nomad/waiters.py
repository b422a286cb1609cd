"""Races puts with and without blocking queries, which wait on variables that the puts do not change."""
from __future__ import annotations

import os
import resource
import select
import socket
import time
from collections import defaultdict
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, nullcontext
from pathlib import Path
from statistics import median

from clusters import PATIENCE_SECONDS, Cluster
from contestants import Contestant, Setup, create, running
from load import PUT, Workload
from turns import median_ratio, print_header, print_row, titles_of

WATCHED = "/v1/var/watched/%05d"
CALLERS = (1, 64)

# The times are fixed, so that the run is short.
WARM_UP_SECONDS = 10
SECONDS = 2


def leader_cpu(cluster: Cluster) -> float:
    """Returns the seconds of CPU time that the leader's process has used."""
    fields = Path(f"/proc/{cluster.roles['leader'].process.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def change(cluster: Cluster, number: int) -> int:
    """Returns the index of the change. The value is new, because Nomad ignores a write that changes nothing."""
    answer = cluster.send(cluster.roles["leader"], "PUT", WATCHED % number, f'{{"Items":{{"at":"{time.time_ns()}"}}}}')
    assert answer.status == "200", answer
    return answer.json()["ModifyIndex"]


def change_all(cluster: Cluster, count: int) -> None:
    with ThreadPoolExecutor(16) as callers:
        list(callers.map(lambda number: change(cluster, number), range(count)))


def is_idle(cluster: Cluster) -> bool:
    before = leader_cpu(cluster)
    time.sleep(0.3)
    return leader_cpu(cluster) - before < 0.025


@contextmanager
def waiting(cluster: Cluster, count: int) -> Iterator[None]:
    """Each query waits for its own variable on the leader. None may return early, and each must see its change at the end."""
    index = change(cluster, 0)
    with ExitStack() as stack:
        links, replies = [], select.poll()
        for number in range(count):
            link = stack.enter_context(socket.create_connection(("127.0.0.1", cluster.roles["leader"].http), PATIENCE_SECONDS))
            link.sendall(f"GET {WATCHED % number}?index={index} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
            links.append(link)
            replies.register(link, select.POLLIN)
        cluster.wait_until("the blocking queries to wait", lambda: is_idle(cluster))
        yield
        early = [os.read(descriptor, 4096) for descriptor, _ in replies.poll(0)]
        assert not early, f"{len(early)} blocking queries did not wait: {early[0]}"
        change_all(cluster, count)
        for link in links:
            link.settimeout(30)
            assert link.recv(4096).startswith(b"HTTP/1.1 200"), "a blocking query has failed"


def measure_puts(cluster: Contestant, workload: Workload, callers: int) -> tuple[float, float]:
    """Returns the puts per second, and the leader's CPU time for each in microseconds."""
    cpu = leader_cpu(cluster)
    rate = workload.measure(cluster, SECONDS, callers, PUT).rate
    return rate, (leader_cpu(cluster) - cpu) / (rate * SECONDS) * 1e6


def race_waiters(setup: Setup, workload: Workload, count: int, turns: int) -> None:
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    without, beside = defaultdict(list), defaultdict(list)
    with running(create(setup)) as clusters:
        for cluster in clusters:
            change_all(cluster, count)
            if cluster.has_jit:
                with waiting(cluster, count):
                    for callers in reversed(CALLERS):
                        workload.measure(cluster, WARM_UP_SECONDS, callers, PUT)
        for _ in range(turns):
            for cluster in clusters:
                for results, queries in ((without, nullcontext()), (beside, waiting(cluster, count))):
                    with queries:
                        for callers in CALLERS:
                            results[cluster, callers].append(measure_puts(cluster, workload, callers))

    print_header([f"beside {count:,} blocking queries", "clients", "puts/s", "ratio to Nomad",
                  "leader's CPU per put in µs", "without them", "ratio"])
    for (cluster, callers), runs in beside.items():
        rates, costs = zip(*runs)
        base = [cost for _, cost in without[cluster, callers]]
        lead = median_ratio(rates, (rate for rate, _ in beside[clusters[0], callers]))
        print_row([*titles_of([cluster]), callers, f"{median(rates):,.0f}", f"{lead:.2f}", f"{median(costs):,.0f}",
                   f"{median(base):,.0f}", f"{median_ratio(costs, base):.2f}"])
