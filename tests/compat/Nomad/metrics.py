"""Compares the values of the metrics with Nomad's names: when idle, after writes, and while a follower is paused. See run."""
import json
import re
import signal
import sys
from concurrent.futures import ThreadPoolExecutor

from clusters import NomadCluster, RaftSimCluster

NOMAD, PROGRAM, FOLDER = sys.argv[1:]
WRITES = 40
CONTACT, APPLY = "nomad.raft.leader.lastContact", "nomad.raft.apply"
SLOW_CONTACT = 'nomad_raft_leader_lastContact{quantile="0.99"}'


def prometheus(cluster, role):
    """Returns the values by name. Nomad's label for the host is left out."""
    text = cluster.send(cluster.roles[role], "GET", "/v1/metrics?format=prometheus").body.decode()
    lines = re.findall(r"^(nomad_\S+) (\S+)$", re.sub(r'host="[^"]*",?', "", text).replace("{}", ""), re.MULTILINE)
    return {name: float(value) for name, value in lines}


def entry(cluster, role, name):
    """Returns an entry of the JSON format; an empty one if there is none."""
    metrics = cluster.read(cluster.roles[role], "/v1/metrics") or {}
    return next((one for kind in ("Counters", "Gauges", "Samples") for one in metrics.get(kind, []) if one["Name"] == name), {})


def await_entry(cluster, name, holds):
    """Nomad reports the last complete interval, so a value may take 20 s to appear."""
    found = {}
    cluster.wait_until(name, lambda: found.update(now := entry(cluster, "leader", name)) or (now and holds(now)))
    return found


def observe(cluster):
    """Returns what dashboards and alerts rely on. Each product must give the same."""
    cluster.start()
    cluster.settle()
    idle = await_entry(cluster, CONTACT, lambda one: one["Count"] >= 4)
    before = prometheus(cluster, "leader")
    for number in range(WRITES):
        cluster.send(cluster.roles["leader"], "PUT", "/v1/var/a", json.dumps({"Items": {"n": str(number)}}))
    applied = await_entry(cluster, APPLY, lambda one: one["Count"] >= WRITES / 2)
    cluster.settle()
    index = int(cluster.read(cluster.roles["leader"], "/v1/agent/self")["stats"]["raft"]["applied_index"])
    for role in ("leader", "follower"):
        for name in ("appliedIndex", "lastIndex"):
            cluster.wait_until(name, lambda: prometheus(cluster, role).get(f"nomad_raft_{name}") == index)
    leader, follower = prometheus(cluster, "leader"), prometheus(cluster, "follower")
    facts = {
        "writes counted by the leader": leader["nomad_raft_apply"] - before["nomad_raft_apply"],
        "writes counted by a follower": (follower.get("nomad_raft_apply", 0), entry(cluster, "follower", APPLY)),
        "counter": (applied["Min"], applied["Max"], applied["Mean"], applied["Stddev"], applied["Sum"] / applied["Count"]),
        "rate of the counter": round(applied["Rate"] / applied["Count"], 6),
        "idle contact is below the election timeout": idle["Mean"] < 3000,
        "aggregates of samples": (round(idle["Mean"] * idle["Count"] - idle["Sum"]), round(idle["Rate"] * 10 - idle["Sum"])),
        "contacts of a follower": (follower.get("nomad_raft_leader_lastContact_count", 0), entry(cluster, "follower", CONTACT)),
        "autopilot of a follower": [name for name in follower if name.startswith("nomad_nomad_autopilot")],
        **{name: leader[name] for name in (
            "nomad_raft_peers", "nomad_nomad_autopilot_healthy", "nomad_nomad_autopilot_failure_tolerance")}}

    # Both grow beyond what an idle cluster shows, or the wait fails. The other follower goes on responding.
    cluster.roles["other"].process.send_signal(signal.SIGSTOP)
    cluster.wait_until("the quantile to grow", lambda: prometheus(cluster, "leader")[SLOW_CONTACT] > 4000)
    paused = await_entry(cluster, CONTACT, lambda one: one["Max"] > 4000)
    facts["contacts during a pause"] = (paused["Min"] < 3000, 0 < paused["Stddev"] < paused["Max"])
    cluster.wait_until("the counter to end", lambda: not entry(cluster, "leader", APPLY))
    return facts


signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
clusters = [NomadCluster("nomad", f"{FOLDER}/metrics-nomad", NOMAD, None)] + [
    RaftSimCluster(engine, f"{FOLDER}/metrics-{engine}", NOMAD, None, PROGRAM) for engine in ("builtin", "dotnext")]
try:
    with ThreadPoolExecutor() as pool:
        expected, *others = pool.map(observe, clusters)
finally:
    for one in clusters:
        one.kill(one.servers)
differences = [
    f"{cluster.name}: {name}: {facts[name]}, but Nomad has {value}"
    for cluster, facts in zip(clusters[1:], others) for name, value in expected.items() if facts[name] != value]
print(*differences, f"{len(expected)} facts about metrics, {len(differences)} differences from Nomad", sep="\n")
sys.exit(bool(differences))
