"""Keeps blocking queries open on variables that the benchmark's writes do not change. See run."""
import os
import select
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

from clusters import PATIENCE_SECONDS, Cluster

WATCHED = "/v1/var/watched/%05d"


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
def waiting(cluster: Cluster, count: int):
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
