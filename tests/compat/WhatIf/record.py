#!/usr/bin/env python3
"""Starts a real cluster, kills, stops, pauses or adds servers, and records what its API reports. README.md has the format."""
import argparse
import json
import os
import random
import signal
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.dont_write_bytecode = True
from live import HEALTH, RAFT, SETTINGS, LiveCluster, ask
from scenarios import SCENARIOS

RECORDINGS = Path(__file__).resolve().parents[2] / "data/WhatIf/recordings"
REST_SECONDS = 12
LEAD_SECONDS = 5
ROUND_SECONDS = 10

# RaftSim has nothing left to do this long after the last action, unless it waits for a slow promotion.
RAFTSIM_SECONDS = 35


def listed(names):
    return f"[{', '.join(sorted(names))}]"


def short(name):
    return name.split(".")[0]


class Watch:
    """Asks one server again and again, notes each change of an answer, and writes five times a second."""

    def __init__(self, cluster, server, settings):
        self.cluster, self.server, self.settings = cluster, server, settings
        self.lines, self.writes, self.done = [], [], threading.Event()
        self.zero = time.monotonic() + LEAD_SECONDS
        self.threads, self.tasks = ThreadPoolExecutor(4), []

    def __enter__(self):
        probes = [(self.health, 0.1), (self.raft, 0.1), (self.members, 0.5)]
        self.tasks = [self.threads.submit(self._poll, *probe) for probe in probes] + [self.threads.submit(self._write)]
        return self

    def __exit__(self, *_):
        # A probe that has failed has left a gap in the recording, so its error ends the run.
        self.done.set()
        for task in self.tasks:
            task.result()

    def now(self):
        return time.monotonic() - self.zero

    def wait_until(self, second):
        time.sleep(max(0, second - self.now()))

    def note(self, source, text):
        self.lines.append((self.now(), source, text))

    def longest_wait(self, end):
        marks = [0] + [time for time in self.writes if 0 < time < end] + [end]
        return max(later - earlier for earlier, later in zip(marks, marks[1:]))

    def health(self):
        status, health = ask(self.server, HEALTH)
        if not status:
            return "no answer"

        # Nomad lists a server without a name if gossip does not know it.
        unhealthy = [self.cluster.name_at(server["Address"]) for server in health["Servers"] or [] if not server["Healthy"]]
        return f"{status} tolerance={health['FailureTolerance']} unhealthy={listed(unhealthy)}"

    def raft(self):
        status, raft = ask(self.server, RAFT)
        if not status or not raft["Servers"]:
            return None

        def those(field, value):
            return listed(self.cluster.name_at(server["Address"]) for server in raft["Servers"] if server[field] == value)

        return f"leader={those('Leader', True)} voters={those('Voter', True)} nonvoters={those('Voter', False)}"

    def members(self):
        status, answer = ask(self.server, "/v1/agent/members")
        if not status:
            return None
        return "not alive=" + listed(
            f"{short(member['Name'])}:{member['Status']}" for member in answer["Members"] if member["Status"] != "alive")

    def _poll(self, probe, gap):
        last = None
        while not self.done.is_set():
            text = probe()
            if text not in (None, last):
                self.note(probe.__name__, text)
                last = text
            self.done.wait(gap)

    def _write(self):
        while not self.done.is_set():
            is_written = ask(self.server, SETTINGS, self.settings, seconds=0.5)[0] == 200
            if is_written:
                self.writes.append(self.now())
            self.done.wait(0.2 if is_written else 0.05)


def witness(cluster, leader, steps):
    """Returns the server to ask: a follower that stays up, else the leader if it does, else the last one that starts."""
    touched = [name for _, _, name in steps]
    untouched = [server.name for server in cluster.founders if server.name not in touched]
    started = [name for _, verb, name in steps if verb in ("add", "restart")]
    return cluster.servers[([name for name in untouched if name != leader] or untouched or started)[-1]]


def play(cluster, phase):
    """Returns the text of one run. Its first action comes at `phase`, from 0 to 1, of autopilot's round."""
    scenario = cluster.scenario
    elected, settings = cluster.form()
    time.sleep(REST_SECONDS)

    # The rounds begin with the election.
    time.sleep((elected + phase * ROUND_SECONDS - time.monotonic()) % ROUND_SECONDS)
    leader = cluster.leader()
    followers = [server.name for server in cluster.founders if server.name != leader]
    roles = {"L": leader} | {f"F{number + 1}": name for number, name in enumerate(followers)}
    steps = [(second, verb, roles.get(who, who)) for second, verb, who in scenario.steps()]
    is_quick = cluster.kind != "nomad" and "ServerStabilizationTime" not in scenario.autopilot
    end = min(scenario.seconds, steps[-1][0] + RAFTSIM_SECONDS) if is_quick else scenario.seconds
    with Watch(cluster, witness(cluster, leader, steps), settings) as watch:
        watch.wait_until(-0.5)
        if cluster.leader() != leader:
            raise RuntimeError(f"{cluster.kind}: the leader changed before the first action; the machine is too busy")
        for second, verb, name in steps:
            watch.wait_until(second)
            watch.note("action", f"{verb} {name}".strip())
            cluster.act(verb, name)
        watch.wait_until(end)
    title = (f"run: leader {leader}, watched for {end} s, longest time without a write {watch.longest_wait(end):.2f} s, "
             f"load {os.getloadavg()[0]:.1f}")
    return "\n".join(["", title, *(f"{at:7.2f} {source:8} {text}" for at, source, text in sorted(watch.lines)), ""])


def describe(kind, scenario, version):
    """Returns the cluster in the language of what-if."""
    names = [f"n{number + 1}" for number in range(scenario.servers)]
    lines = [f"product {'nomad' if kind == 'nomad' else 'raftsim'}", f"servers {' '.join(names)}", f"version {version}"]
    lines += [f"zone {zone} {name}" for name, zone in zip(names, scenario.zones)]
    for word, settings in (("autopilot", scenario.autopilot), ("timing", scenario.timing)):
        lines += [f"{word} {name}={json.dumps(value).strip(chr(34))}" for name, value in settings.items()]
    return "\n".join(lines) + "\n"


def record(kind, program, name, phase, folder):
    scenario = SCENARIOS[name]
    with tempfile.TemporaryDirectory() as work:
        cluster = LiveCluster(kind, program, scenario, work)
        try:
            run = play(cluster, phase)
            version = cluster.wait_for("/v1/agent/self")["member"]["Tags"]["build"]
        finally:
            cluster.end()
    path = folder / kind / f"{name}.txt"
    path.parent.mkdir(parents=True, exist_ok=True)
    with open(path, "a", encoding="utf-8") as file:
        file.write(("" if file.tell() else describe(kind, scenario, version)) + run)
    print(f"{path}:{run}", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kind", choices=["nomad", "builtin", "dotnext"], help="Nomad, or an engine of RaftSim")
    parser.add_argument("program", type=os.path.abspath, help="the path of nomad, or of raftsim")
    parser.add_argument("scenarios", nargs="+", choices=SCENARIOS, metavar="scenario", help="a name in scenarios.py")
    parser.add_argument("--runs", type=int, default=1, help="how many runs to add to each recording")
    parser.add_argument("--into", type=Path, default=RECORDINGS, help="the directory of recordings")
    given = parser.parse_args()
    for name in given.scenarios:
        if SCENARIOS[name].timing and given.kind != "nomad":
            parser.error(f"{name}: only Nomad has its settings")

    # The rules that cut links must not touch the machine's own network.
    if any(SCENARIOS[name].cuts() for name in given.scenarios) and "OWN_NETWORK" not in os.environ:
        inside = ["sh", "-c", 'ip link set lo up && OWN_NETWORK=1 exec "$@"', "sh", sys.executable, *sys.argv]
        os.execvp("unshare", ["unshare", "--net", *inside])

    # The servers must end with this process.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    for name in given.scenarios:
        # An outage can come at any moment of autopilot's round, so the runs are spread evenly over it.
        offset = random.random()
        for run in range(given.runs):
            record(given.kind, given.program, name, (offset + run) / given.runs, given.into)


if __name__ == "__main__":
    main()
