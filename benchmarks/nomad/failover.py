"""Races failovers: from the leader's failure until another server has committed a write."""
from __future__ import annotations

import asyncio
import signal
import time
from collections.abc import Callable
from dataclasses import replace
from typing import NamedTuple

from clusters import Server
from contestants import Contestant, Setup, create, running
from etcd import Etcd
from network import Network
from turns import print_header, print_times, take_turn, titles_of

# A write that waits for a leader may fail much later, so new ones are sent meanwhile.
WRITE_INTERVAL_SECONDS = 0.01
FAILOVER_SECONDS_MAX = 60

# Lets the peers of a server that has returned reconnect to it.
SETTLING_SECONDS = 1

# The first failovers include the just-in-time compilation of an election, and of a leader's code.
COLD_TURNS = 2


class Failure(NamedTuple):
    title: str
    begin: Callable[[Contestant, Server], None]
    end: Callable[[Contestant, Server], None]


EXIT = Failure(
    "exits: SIGKILL", lambda cluster, server: cluster.kill([server]), lambda cluster, server: cluster.start_server(server))
FREEZE = Failure(
    "freezes: SIGSTOP",
    lambda _, server: server.process.send_signal(signal.SIGSTOP), lambda _, server: server.process.send_signal(signal.SIGCONT))
CUT = Failure(
    "has its link cut",
    lambda cluster, server: cluster.network.cut(server), lambda cluster, server: cluster.network.connect(server))


async def try_write(cluster: Contestant, server: Server) -> bool:
    """The value is new, because Nomad ignores a write that changes nothing."""
    method, path, body = cluster.write_of(str(time.time_ns()))
    try:
        reader, writer = await asyncio.open_connection(server.host, server.http)
        try:
            writer.write(f"{method} {path} HTTP/1.1\r\nHost: {server.host}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
            return (await reader.readline()).startswith(b"HTTP/1.1 200")
        finally:
            writer.close()
    except OSError:
        return False


async def time_next_commit(cluster: Contestant, servers: list[Server]) -> float:
    start = time.perf_counter()
    commits: list[float] = []

    async def write(server: Server) -> None:
        if await try_write(cluster, server):
            commits.append(time.perf_counter() - start)

    # The event loop refers to its tasks only weakly.
    writes: list[asyncio.Task[None]] = []
    while not commits:
        assert time.perf_counter() - start < FAILOVER_SECONDS_MAX, f"{cluster.title} commits no write"
        writes += [asyncio.create_task(write(server)) for server in servers]
        await asyncio.sleep(WRITE_INTERVAL_SECONDS)
    return commits[0]


def time_failover(cluster: Contestant, failure: Failure) -> float:
    cluster.settle()
    time.sleep(SETTLING_SECONDS)

    # Each server has lately forwarded a write, as with clients that are always active.
    for server in cluster.servers:
        cluster.wait_until(f"a write through {server.name}", lambda: asyncio.run(try_write(cluster, server)))
    cluster.settle()
    leader = cluster.leader
    failure.begin(cluster, leader)
    elapsed = asyncio.run(time_next_commit(cluster, [server for server in cluster.servers if server is not leader]))
    failure.end(cluster, leader)

    # A return can cause elections, whose work would disturb the next cluster's turn.
    cluster.settle()
    return elapsed


def create_with_etcd(setup: Setup) -> list[Contestant]:
    clusters = create(setup)
    return [*clusters, Etcd("etcd", setup, clusters[0].folder.parent)]


def race_failovers(setup: Setup, failures: list[Failure], turns: int) -> None:
    print_header([f"the leader of {setup.servers}; seconds (range), ratio to Nomad", *titles_of(create_with_etcd(setup))])
    for failure in failures:
        # Each kind of failure gets new clusters, because a failover can change the election timeouts of later ones.
        clusters = create_with_etcd(replace(setup, is_patient=False))
        if failure is CUT:
            for cluster in clusters:
                cluster.network = Network(cluster.servers)
        cold_turns = COLD_TURNS if any(cluster.has_jit for cluster in clusters) else 0
        with running(clusters):
            results = [
                take_turn(turn, clusters, lambda cluster: time_failover(cluster, failure)) for turn in range(cold_turns + turns)]
        print_times(failure.title, results[cold_turns:])
