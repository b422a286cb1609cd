"""Plays the power cuts on one engine. See run."""
import collections
import http.client
import itertools
import json
import os
import re
import signal
import subprocess
import sys
import threading
import time
from contextlib import ExitStack
from pathlib import Path
from random import Random

from disk import Disk

PROGRAM, ENGINE, CUTS, SEED, PLANTED_BUG = sys.argv[1:]
ENVIRONMENT = {name: value for name, value in os.environ.items() if not re.match(r"(?i)(nomad|raftsim|otel)_|.*_proxy$", name)}

# Processes that live for seconds would spend half of their time on optimizing methods.
ENVIRONMENT |= {"DOTNET_TieredPGO": "0", "DOTNET_TC_CallCountThreshold": "10000", "DOTNET_EnableDiagnostics": "0"}
PEERS = ",".join(f"s{number}=127.0.0.{number}:4647" for number in (1, 2, 3))

# Snapshots, compaction and promotions are frequent, so that cuts interrupt them.
OPTIONS = f"""--engine {ENGINE} --peers {PEERS} --election-timeout 500ms --formation-delay 100ms --announce-interval 200ms
    --snapshot-entries 100 --trailing-entries 40 --segment-bytes 262144 --cleanup-dead-servers false --last-contact-threshold 2s
    --server-stabilization-time 200ms --autopilot-state-interval 100ms --autopilot-reconcile-interval 200ms""".split()
LOST_WRITE = 3
WRITERS = 4
random = Random(int(SEED))


class Failure(Exception):
    def __init__(self, message, exit_code=1):
        super().__init__(message)
        self.exit_code = exit_code


class Server:
    def __init__(self, number):
        self.name, self.host = f"s{number}", f"127.0.0.{number}"
        self.disk, self.log, self.process = Disk(self.name), Path(f"{self.name}.log"), None
        self.directory = self.disk.path / "data"

    def start(self):
        line = f"server --name {self.name} --data-dir {self.directory} --http {self.host}:4646 --rpc {self.host}:4647"
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(["dotnet", PROGRAM, *line.split(), *OPTIONS], env=ENVIRONMENT, stdout=log, stderr=log)

    def run_storage(self, command):
        done = subprocess.run(
            ["dotnet", PROGRAM, "storage", command, "--data-dir", self.directory], env=ENVIRONMENT, capture_output=True,
            text=True, check=False)
        if done.returncode != 0:
            raise Failure(f"storage {command} refuses {self.name}: {done.stdout}{done.stderr}")

    def request(self, path, method="GET", body=None):
        """Returns the JSON of a successful response, or None."""
        connection = http.client.HTTPConnection(self.host, 4646, timeout=15)
        try:
            connection.request(method, path, body)
            response = connection.getresponse()
            return json.loads(response.read() or "{}") if response.status == 200 else None
        except (OSError, http.client.HTTPException):
            return None
        finally:
            connection.close()

    def variables(self, query=""):
        listed = self.request(f"/v1/vars{query}")
        return None if listed is None else {variable["Path"]: variable["ModifyIndex"] for variable in listed}


class Load:
    """Writes through all servers. A variable is written once between two checks, so that no write hides the loss of another."""

    def __init__(self):
        self.acknowledged, self.unknown, self.count = {}, set(), 0
        self.stopping, self.threads = threading.Event(), []

    def start(self, prefix):
        self.stopping.clear()
        self.threads = [
            threading.Thread(target=self.write, args=(f"{prefix}/{writer}", Random(random.random())), daemon=True)
            for writer in range(WRITERS)]
        for thread in self.threads:
            thread.start()

    def write(self, prefix, choices):
        for number in itertools.count():
            server, path = choices.choice(running() or servers), f"{prefix}/{number}"
            body = json.dumps({"Items": {"v": "x" * choices.choice((1, 100, 100, 6000))}})
            self.unknown.add(path)
            if written := server.request(f"/v1/var/{path}", "PUT", body):
                self.acknowledged[path] = written["ModifyIndex"]
                self.unknown.remove(path)
                self.count += 1
            if self.stopping.wait(0.005 if written else 0.2):
                return

    def await_writes(self, count):
        goal = self.count + count
        wait_for(f"{count} writes", lambda: self.count >= goal, interval=0.005)

    def stop(self):
        self.stopping.set()
        for thread in self.threads:
            thread.join()

    def check(self):
        stored = wait_for("a linearizable read", lambda: random.choice(running()).variables())
        lost = [
            path for path, index in self.acknowledged.items()
            if stored.get(path) != index and not (path in self.unknown and stored.get(path, 0) > index)]
        if lost:
            raise Failure(f"{len(lost)} acknowledged writes are lost, such as {lost[0]}", LOST_WRITE)


def running():
    return [server for server in servers if server.process]


def wait_for(what, probe, interval=0.1):
    deadline = time.monotonic() + 120
    while not (result := probe()):
        for server in running():
            if server.process.poll() is not None:
                raise Failure(f"{server.name} has exited with {server.process.returncode}")
        if time.monotonic() > deadline:
            raise Failure(f"waited in vain for {what}")
        time.sleep(interval)
    return result


def find_leader():
    """Returns the leader if all servers vote."""
    members = (random.choice(running()).request("/v1/operator/raft/configuration") or {}).get("Servers", [])
    leaders = [member["Address"] for member in members if member["Leader"] and sum(other["Voter"] for other in members) == 3]
    return next((server for server in servers if f"{server.host}:4647" in leaders), None)


def cut(*victims, stalled=()):
    """A server that acknowledges before its sync has ended is exposed only briefly, unless its disk stalls before the cut."""
    processes = [server.process for server in victims]
    with ExitStack() as stalls:
        for server in stalled:
            stalls.enter_context(server.disk.stalled())
        time.sleep(random.uniform(0, 0.1))
        for server, process in zip(victims, processes):
            process.kill()
            server.process = None

    # Without the wait, the cut also interrupts the syncs in progress.
    if random.random() < 0.4:
        for server, process in zip(victims, processes):
            process.wait()
            server.disk.write_back_some(random)
    for server in victims:
        server.disk.cut_power()
    for server, process in zip(victims, processes):
        process.wait()
        server.disk.restore_power()
    random.choice(victims).run_storage("verify")


def start(*chosen):
    for server in chosen:
        server.start()


def cut_all(leader, followers):
    """The followers return without the leader, so they must have every write that it has acknowledged."""
    cut(*running(), stalled=followers if random.random() < 0.7 else ())
    start(*followers)
    load.stop()
    load.check()
    start(leader)


def cut_all_in_turn(leader, followers):
    """One follower misses the latest writes, so the other one has the only copy in the next majority."""
    cut(followers[0])
    load.await_writes(random.randint(1, 30))
    cut_all(leader, followers)


def cut_leader(leader, _):
    """It returns with entries that the next leader replaces."""
    cut(leader, stalled=[leader] if random.random() < 0.3 else ())
    load.await_writes(random.randint(1, 30))
    start(leader)


def cut_catching_up(_, followers):
    """A follower loses power again while it receives entries or a snapshot."""
    cut(followers[0])
    load.await_writes(random.randint(10, 200))
    start(followers[0])
    wait_for("the follower's port", lambda: followers[0].request("/v1/agent/self"), interval=0.02)
    time.sleep(random.uniform(0, 0.5))
    cut(followers[0])
    start(followers[0])


def cut_all_during_change(leader, followers):
    """An operator removes a running server, and lets it join again. It is then promoted."""
    address = f"{followers[0].host}:4647"

    def join():
        leader.request(f"/v1/agent/join?address={address}", "PUT")

    def remove_and_join():
        leader.request(f"/v1/operator/raft/peer?address={address}", "DELETE")
        join()

    def has_returned():
        join()
        return find_leader()

    threading.Thread(target=remove_and_join, daemon=True).start()
    time.sleep(random.uniform(0, random.choice((0.1, 2))))
    cut(*servers, stalled=random.sample(servers, random.randint(0, 2)))
    start(*servers)

    # After a write of the next leader, the removal is either committed or lost.
    load.await_writes(WRITERS + 1)
    wait_for("the return of the removed server", has_returned)


def have_converged():
    states = [server.variables("?stale") for server in servers]
    return states[0] is not None and all(state == states[0] for state in states)


def play():
    scenarios = [cut_all, cut_all_in_turn, cut_leader, cut_catching_up, cut_all_during_change]
    if PLANTED_BUG:
        # A follower that loses acknowledged entries never catches up with the same leader. That would end the run before a
        # client's write is lost.
        scenarios.remove(cut_catching_up)

    servers[0].run_storage("init")
    start(*servers)
    played = collections.Counter()
    for number in range(1, int(CUTS) + 1):
        load.start(f"set{number % 4}")
        load.await_writes(random.randint(10, 100))
        leader = wait_for("a leader of three voters", find_leader)
        followers = random.sample([server for server in servers if server is not leader], 2)
        scenario = random.choice(scenarios)
        played[scenario.__name__] += 1
        try:
            scenario(leader, followers)
            load.stop()
            load.check()
            wait_for("equal states", have_converged)
            wait_for("a leader of three voters", find_leader)
        except Failure as failure:
            raise Failure(f"cut {number} of seed {SEED}, {scenario.__name__}: {failure}", failure.exit_code) from None
        if number % 25 == 0:
            print(f"{ENGINE}: {number} cuts", flush=True)
    print(f"{ENGINE}: none of {load.count} acknowledged writes was lost in {dict(played)}")


# A disk that stays stalled could not be unmounted.
signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
servers = [Server(number) for number in (1, 2, 3)]
load = Load()
try:
    play()
except Failure as error:
    for failed in servers:
        print(f"== {failed.name}", *failed.log.read_text().splitlines()[-8:], sep="\n")
    print(f"{ENGINE}: {error}")
    sys.exit(error.exit_code)
