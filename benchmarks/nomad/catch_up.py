"""Races new, empty followers: from the start of the process until it has applied the leader's last entry."""
from __future__ import annotations

import itertools
import shutil
import sys
import time

from clusters import PATIENCE_SECONDS, Server
from contestants import Contestant, Setup, create, running
from load import VARIABLE, Workload
from turns import print_header, print_times, take_turn, titles_of

# A faster poll would take CPU time from the follower.
POLL_SECONDS = 0.02

_numbers = itertools.count(1)


def has_applied(cluster: Contestant, server: Server, index: int) -> bool:
    """Nomad counts an entry as applied when it enters the queue of the state machine, so that queue must be empty, too."""
    agent = cluster.read(server, "/v1/agent/self")
    return bool(agent) and int(agent["stats"]["raft"]["applied_index"]) >= index and agent["stats"]["raft"]["fsm_pending"] == "0"


def remove(cluster: Contestant, server: Server) -> None:
    """The leader would otherwise go on calling the dead server in later turns."""
    def is_removed() -> bool:
        cluster.send(cluster.leader, "PUT", f"/v1/agent/force-leave?node={server.name}.global&prune=true")
        configuration = cluster.read(cluster.leader, "/v1/operator/raft/configuration")
        return bool(configuration) and len(configuration["Servers"]) == len(cluster.servers)

    cluster.wait_until(f"the removal of {server.name}", is_removed)
    cluster.settle()
    shutil.rmtree(cluster.folder / server.name)


def time_catch_up(cluster: Contestant, workload: Workload) -> float:
    cluster.settle()
    index = int(cluster.read(cluster.leader, "/v1/agent/self")["stats"]["raft"]["last_log_index"])
    follower = Server(f"new{next(_numbers)}")
    try:
        start = time.perf_counter()
        cluster.start_server(follower)
        while not has_applied(cluster, follower, index):
            assert follower.process.poll() is None, f"{cluster.title}: the new follower has ended"
            assert time.perf_counter() - start < PATIENCE_SECONDS, f"{cluster.title}: the new follower does not catch up"
            time.sleep(POLL_SECONDS)
        elapsed = time.perf_counter() - start
        cluster.wait_until("the last variable", lambda: cluster.read(follower, f"{VARIABLE % workload.variables}?stale"))
    finally:
        cluster.kill([follower])
    print(f"{cluster.title} has caught up in {elapsed:.2f} s", file=sys.stderr)
    remove(cluster, follower)
    return elapsed


def race_catch_up(setup: Setup, workload: Workload, turns: int) -> None:
    with running(create(setup)) as clusters:
        for cluster in clusters:
            print(f"filling {cluster.title}", file=sys.stderr)
            workload.fill(cluster)
        results = [take_turn(turn, clusters, lambda cluster: time_catch_up(cluster, workload)) for turn in range(turns)]
    print_header(["seconds (range), ratio to Nomad", *titles_of(clusters)])
    print_times(f"a new follower catches up with {workload.variables:,} variables", results)
