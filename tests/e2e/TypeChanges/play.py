"""Plays one part on one engine, in the current directory. See run."""
import http.client
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

ENGINE, PART, PROGRAM, OLDER_HOST, NEWER_HOST = sys.argv[1:]
SERVERS = (1, 2, 3)
ALL_ROLES = "State,Command,CommandResult,Query,QueryResult,Event"
SEGMENTS = "server/log-*.seg" if ENGINE == "dotnext" else "log-*.seg"
COMPACTION = ["--Raft:SnapshotEntries=100", "--Raft:TrailingEntries=0", "--Raft:SegmentBytes=4096"]
UPGRADE_ADVICE = "upgrade this server"

# The roles that change, and their older and newer type. A client in the server's process has that server's queries and results.
SAFE = [
    ("State,Command,Query,QueryResult", "First", "OptionalMembers"),
    ("State,Query,QueryResult", "First", "RemovedMember"),
    ("State,Query,QueryResult", "First", "RequiredMember"),
    ("CommandResult,Query,QueryResult,Event", "First", "RenamedMember"),
    (ALL_ROLES, "First", "KeptJsonName"),
    (ALL_ROLES, "First", "WiderType"),
    (ALL_ROLES, "First", "AddedValue"),
    (ALL_ROLES, "OneKind", "AddedKind"),
]

# The older and newer type of a command. They are deployed without snapshots, so that each restart replays the log.
CHANGED_DEFAULTS = [("OneCopy", "TwoCopies"), ("OneCopy", "RequiredCopies")]

# Like SAFE, with what the first upgraded server says when it stops.
UNSAFE = [
    ("State", "First", "RenamedMember", "has data in RenamedMember.Count"),
    ("State", "Limited", "Capped", "has data in Capped.Limit"),
    ("State", "First", "OtherType", "$[0].Count"),
    ("State", "OneKind", "RenamedKind", "'box'"),
    ("Command", "First", "RequiredMember", "'Fee'"),
    ("Command", "First", "RemovedMember", "'Name'"),
    ("Command", "First", "RenamedMember", "'Count'"),
    ("Command", "First", "OtherType", "$.Count"),
    ("Command", "OneKind", "RenamedKind", "'box'"),
    ("Command", "Order", "RenamedLines", "'Count'"),
]
running = {}


def address(server):
    return f"127.48.0.{server}"


def log(server):
    return Path(f"s{server}.log").read_text()


def request(server, method, path):
    connection = http.client.HTTPConnection(address(server), 4646, timeout=120)
    try:
        connection.request(method, path)
        response = connection.getresponse()
        return response.status, response.read()
    except ConnectionError:
        return 0, b""
    finally:
        connection.close()


def wait_until(what, condition):
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline, f"{ENGINE}: timed out until {what}"
        time.sleep(0.1)


class Cluster:
    """Three servers with empty data directories, and the number of writes that they have acknowledged."""

    def __init__(self, version, snapshot_entries):
        self.snapshot_entries = snapshot_entries
        self.total = 0
        stop(*running)
        for server in SERVERS:
            shutil.rmtree(f"s{server}", ignore_errors=True)

        subprocess.run(["dotnet", PROGRAM, "storage", "init", "--data-dir", "s1"], stdout=subprocess.DEVNULL, check=True)
        self.deploy(version, *SERVERS)

    def start(self, version, server):
        stop(*running.keys() & {server})
        peers = [f"--Raft:Peers:{peer - 1}=s{peer}={address(peer)}:4647" for peer in SERVERS]
        line = (
            f"--urls=http://{address(server)}:4646 --Engine={ENGINE} --Raft:Name=s{server} --Raft:DataFolder=s{server} "
            f"--Raft:InitialAutopilot:MinQuorum=3 --Raft:SnapshotEntries={self.snapshot_entries} "
            "--Logging:LogLevel:Microsoft=Warning")
        with open(f"s{server}.log", "wb") as output:
            running[server] = subprocess.Popen(
                ["dotnet", version[0], *peers, *line.split(), *version[1:]], stdout=output, stderr=output)

    def deploy(self, version, *servers):
        for server in servers:
            self.start(version, server)
        for server in servers:
            wait_until(f"s{server} is ready", lambda ready=server: request(ready, "GET", "/ready") == (200, b"Healthy"))

    def write(self, *servers):
        for server in servers:
            status, body = request(server, "PUT", "/parcels")
            assert status == 200, f"{ENGINE}: a write through s{server} gets {status}: {body}"
            self.total += 1

    def compact(self, version):
        segments = [segment for server in SERVERS for segment in Path(f"s{server}").glob(SEGMENTS)]
        assert segments
        for server in SERVERS:
            self.deploy([*version, *COMPACTION], server)
        while any(segment.exists() for segment in segments):
            assert self.total < 20_000, f"{ENGINE}: the old segments are not deleted"
            self.write(*SERVERS)

    def check(self):
        for server in SERVERS:
            wait_until(f"s{server} has a leader", lambda asked=server: request(asked, "GET", "/total")[0] == 200)
            total = request(server, "GET", "/total")
            assert total == (200, str(self.total).encode()), f"{ENGINE}: s{server} has {total} of {self.total} writes"


def stop(*servers):
    for server in servers:
        running[server].terminate()
    for server in servers:
        running.pop(server).wait()


def try_to_lead(server):
    return request(server, "PUT", f"/v1/operator/raft/transfer-leadership?address={address(server)}:4647")[0] == 200


def lead(server):
    wait_until(f"s{server} leads", lambda: try_to_lead(server))


def versions(roles, older, newer):
    return [OLDER_HOST, f"--Roles={roles}", f"--Parcel={older}"], [NEWER_HOST, f"--Roles={roles}", f"--Parcel={newer}"]


def await_stop(server, *texts):
    assert running.pop(server).wait(timeout=120) != 0
    assert any(all(text in line for text in texts) for line in log(server).splitlines()), f"{ENGINE}: s{server} lacks {texts}"
    assert "skip the command" not in log(server)


def play_safe(roles, *types, snapshot_entries=5):
    older, newer = versions(roles, *types)
    cluster = Cluster(older, snapshot_entries)
    cluster.write(*SERVERS * 4)
    for version in (newer, older):
        cluster.deploy(version, 1)
        for leader in (2, 1):
            lead(leader)
            cluster.write(*SERVERS * 2)
        for server in (2, 3):
            cluster.deploy(version, server)
            cluster.write(*SERVERS)
        cluster.check()
    print(f"{ENGINE}: {types[1]} in {roles} is deployed and rolled back", flush=True)


def play_unsafe(role, older_type, newer_type, error):
    older, newer = versions(role, older_type, newer_type)
    cluster = Cluster(older, snapshot_entries=5 if role == "State" else 1000)
    cluster.write(*SERVERS * 4)
    if role == "State":
        wait_until("s1 has a snapshot", lambda: "snapshot taken" in log(1))
    cluster.start(newer, 1)
    await_stop(1, error, UPGRADE_ADVICE if role == "Command" else "snapshot")
    cluster.deploy(older, 1)
    lead(1)
    cluster.check()
    print(f"{ENGINE}: {newer_type} in {role} stops the first server, which goes back with all data", flush=True)


def play_unguarded_command(older_type, newer_type, error):
    older, newer = versions("Command", older_type, newer_type)
    cluster = Cluster(older, snapshot_entries=1000)
    cluster.deploy(newer, 1)
    # An election after the transfer may make an old server the leader, which rightly refuses the command.
    wait_until("s1 accepts a write as the leader", lambda: try_to_lead(1) and request(1, "PUT", "/parcels")[0] == 200)
    cluster.total += 1
    for server in (2, 3):
        await_stop(server, error, UPGRADE_ADVICE)
    cluster.deploy(newer, 2, 3)
    for server in (2, 3):
        lead(server)
        cluster.check()
    print(f"{ENGINE}: {newer_type} without CodeVersion stops the old servers, and their advice works", flush=True)


def play_dropped_member():
    older, newer = versions("State", "First", "RenamedMember")
    cluster = Cluster(older, snapshot_entries=5)
    cluster.write(*SERVERS * 4)
    wait_until("s1 has a snapshot", lambda: "snapshot taken" in log(1))
    cluster.start(newer, 1)
    await_stop(1, "RAFTSIM_DROP_MEMBERS=")
    stop(2, 3)
    os.environ["RAFTSIM_DROP_MEMBERS"] = re.search(r"RAFTSIM_DROP_MEMBERS=(\S+)", log(1))[1]
    cluster.deploy(newer, 1, 2)
    del os.environ["RAFTSIM_DROP_MEMBERS"]
    print(f"{ENGINE}: the variable in the error of the rename check starts the servers", flush=True)


def play_compaction():
    """Follows UPGRADING.md. Afterwards, another default changes no command that the last release has logged."""
    older, newer = versions("Command", "OneCopy", "OneCopy")
    cluster = Cluster(older, snapshot_entries=1000)
    for server in SERVERS:
        cluster.write(*SERVERS)
        cluster.deploy(newer, server)
    cluster.compact(newer)
    _, changed = versions("Command", "OneCopy", "TwoCopies")
    for server in SERVERS:
        cluster.deploy(changed, server)
    cluster.check()

    # A server with an empty disk must get a snapshot, not the old entries.
    stop(3)
    shutil.rmtree("s3")
    cluster.deploy(changed, 3)
    lead(3)
    cluster.check()
    print(f"{ENGINE}: the entries of the last release are compacted, after {cluster.total} writes", flush=True)


def play_dropped_lines():
    """Follows TROUBLESHOOTING.md for a log whose commands the newer version can read only in part."""
    older, newer = versions("Command", "Order", "RenamedLines")
    cluster = Cluster(older, snapshot_entries=1000)
    cluster.write(*SERVERS)
    cluster.start(newer, 1)
    await_stop(1, "without RenamedLines.Lines", "RAFTSIM_DROP_MEMBERS=")
    os.environ["RAFTSIM_DROP_MEMBERS"] = re.search(r"RAFTSIM_DROP_MEMBERS=(\S+)", log(1))[1]
    stop(2, 3)
    cluster.deploy(newer, *SERVERS)
    cluster.total = 0
    cluster.check()
    wait_until("s1 warns", lambda: "is applied without RenamedLines.Lines" in log(1))
    cluster.compact(newer)
    del os.environ["RAFTSIM_DROP_MEMBERS"]
    for server in SERVERS:
        cluster.deploy(newer, server)
    cluster.check()
    print(f"{ENGINE}: the variable starts a log with unreadable lines, and is not needed after compaction", flush=True)


def terms():
    gauges = [gauge for server in SERVERS for gauge in json.loads(request(server, "GET", "/v1/metrics")[1])["Gauges"]]
    found = {gauge["Value"] for gauge in gauges if gauge["Name"] == "nomad.raft.term"}
    assert found, "the metrics lack the term"
    return found


def play_large():
    version = [NEWER_HOST, "--Accounts=1000000"]
    cluster = Cluster(version, snapshot_entries=1000)
    cluster.write(*SERVERS)
    before = terms()
    longest = 0
    while any(log(server).count("snapshot taken") < 3 for server in SERVERS):
        assert not any("no snapshot" in log(server) for server in SERVERS), f"{ENGINE}: a snapshot has failed"
        for server in SERVERS:
            started = time.monotonic()
            cluster.write(server)
            longest = max(longest, time.monotonic() - started)
    status, archive = request(1, "GET", "/v1/operator/snapshot")
    assert status == 200, f"{ENGINE}: the backup gets {status}: {archive}"
    assert terms() == before, f"{ENGINE}: the term has changed from {before} to {terms()}"
    cluster.deploy(version, 1)
    cluster.check()
    print(f"{ENGINE}: three snapshots of a million entries on each server; the slowest write took {longest:.1f} s", flush=True)


signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
try:
    if PART == "safe":
        for row in SAFE:
            play_safe(*row)
        play_safe("Command", "First", "OptionalMembers", snapshot_entries=1000)
        play_safe("Command", "First", "Discounted", snapshot_entries=1000)
    elif PART == "defaults":
        for row in CHANGED_DEFAULTS:
            play_safe("Command", *row, snapshot_entries=1000)
    elif PART == "compaction":
        play_compaction()
        play_dropped_lines()
    elif PART == "unsafe":
        for row in UNSAFE:
            play_unsafe(*row)
        play_unguarded_command("First", "InitializedMember", "'Limit'")
        play_unguarded_command("Order", "NotedLines", "'Note'")
        play_dropped_member()
    else:
        play_large()
finally:
    for left in running.values():
        left.kill()
