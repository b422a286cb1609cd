"""Plays the procedures on one engine. Server N has a loopback address of its own in place of 10.0.0.N. See run."""
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

PROGRAM, DOCS, ENGINE, NETWORK, PART, SETTINGS = sys.argv[1:]
assert SETTINGS in ("default", "production"), f"SETTINGS {SETTINGS}: must be default or production"
IS_PRODUCTION = SETTINGS == "production"
PAGES = ("OPERATIONS.md", "RECOVERY.md", "../../examples/kubernetes/KUBERNETES.md", "UPGRADING.md")
MANUAL = " ".join(word for page in PAGES for word in Path(DOCS, page).read_text().split())
ENVIRONMENT = {name: value for name, value in os.environ.items() if not re.match(r"(?i)(nomad|raftsim|otel)_|.*_proxy$", name)}
NO_DATA = "has no data, and has found no cluster"
running = {}
hosts = {}
own_options = {}
written = []

# The servers in --peers and in --join, which are the same in all units.
initial_peers = []
join_list = []


def host_of(server):
    return hosts.setdefault(server, f"{NETWORK}{server}")


def peers(*servers):
    return "--peers " + ",".join(f"s{server}={host_of(server)}:4647" for server in servers)


def list_in_units(*servers):
    initial_peers[:] = join_list[:] = servers


def recommended_options(server):
    """The advice of PRODUCTION.md. Every third server is a distant one."""
    tls = "--tls-ca-file nomad-agent-ca.pem --tls-cert-file global-server-nomad.pem --tls-key-file global-server-nomad-key.pem"
    priority = "--leader-priority -1" if server % 10 % 3 == 0 else ""
    return f"{tls} --acl --prune-delay 10m --min-quorum 3 {priority}"


def create_certificates():
    shell("raftsim tls ca create")
    shell("raftsim tls cert create -server " + " ".join(f"-additional-ipaddress {NETWORK}{host}" for host in range(1, 40)))
    ENVIRONMENT.update(NOMAD_CACERT="nomad-agent-ca.pem", CURL_CA_BUNDLE="nomad-agent-ca.pem", CURL_HOME=".")


def create_first_token(options=""):
    return re.search(r"Secret ID *= (\S+)", shell(f"raftsim acl bootstrap {options}"))[1]


def bootstrap_access_control():
    token = create_first_token()
    ENVIRONMENT["NOMAD_TOKEN"] = token
    Path(".curlrc").write_text(f'header = "X-Nomad-Token: {token}"\n')


def with_scheme(text):
    return re.sub("https?://", "https://" if IS_PRODUCTION else "http://", text)


def launch(server, options):
    if IS_PRODUCTION:
        options += f" {recommended_options(server)}"
    line = f"server --engine {ENGINE} --data-dir s{server} --http {host_of(server)}:4646 --rpc {host_of(server)}:4647 {options}"
    with open(f"s{server}.log", "ab") as log:
        running[server] = subprocess.Popen([PROGRAM, *line.split()], env=ENVIRONMENT, stdout=log, stderr=log)


def start(*servers):
    """Starts servers with their usual options. A new one is then added to the --join of all."""
    join = ",".join(f"{host_of(server)}:4647" for server in join_list)
    for server in servers:
        launch(server, f"--name s{server} {peers(*initial_peers)} --join {join} {own_options.get(server, '')}")
    join_list.extend(server for server in servers if server not in join_list)


def add(*servers):
    start(*servers)
    for server in servers:
        ready(server)


def initialize(server):
    assert "raftsim storage init --data-dir /var/lib/raftsim" in MANUAL
    shell(f"raftsim storage init --data-dir s{server}")


def stop(*servers, wipes=False, how=signal.SIGTERM):
    for server in servers:
        running[server].send_signal(how)
    for server in servers:
        running.pop(server).wait()
        if wipes:
            shutil.rmtree(f"s{server}")


def attempt(line):
    words = shlex.split(with_scheme(line))
    asked = {"NOMAD_ADDR": with_scheme(f"http://{hosts[min(running)]}:4646")} if running else {}
    return subprocess.run(
        [PROGRAM, *words[1:]] if words[0] == "raftsim" else words, env=ENVIRONMENT | asked, timeout=300,
        capture_output=True, text=True, check=False)


def shell(line):
    done = attempt(line)
    assert done.returncode == 0, f"{ENGINE}: {line}: {done.stdout}{done.stderr}"
    return done.stdout


def do(line, server=None):
    """Runs a command that the manual must have. Its server 4, or pod 2, stands for the given one."""
    assert line in MANUAL, f"the manual lacks: {line}"
    line = line.replace("manage raftsim-0", "raftsim").replace("raftsim-1.raftsim-peers", "10.0.0.4")
    line = line.replace("10.0.0.1", hosts[min(running)]).replace("10.0.0.4", hosts.get(server, ""))

    # The header with the token comes from .curlrc.
    line = line.replace(" -H @-", "")
    shell(re.sub(r"\b(s[24]|raftsim-2)\b", f"s{server}", line))


def ready(server):
    do("curl --fail --retry 120 --retry-delay 1 --retry-all-errors https://10.0.0.4:4646/ready", server)


def await_response(server, path="regions"):
    shell(f"curl --fail --retry 120 --retry-delay 1 --retry-all-errors http://{hosts[server]}:4646/v1/{path}")


def await_text(text, read):
    deadline = time.monotonic() + 120
    while text not in " ".join((found := read()).split()):
        assert time.monotonic() < deadline, f"{ENGINE}: waited in vain for '{text}' in: {found}"
        time.sleep(0.5)


def await_log(server, text):
    await_text(text, Path(f"s{server}.log").read_text)


def await_status(server, text):
    await_text(text, lambda: attempt(f"raftsim status -address http://{hosts[server]}:4646").stdout)


def await_unready(server, text):
    await_text(text, lambda: attempt(f"curl --silent http://{hosts[server]}:4646/ready").stdout)


def await_kept_out(removed, member):
    await_unready(removed, "this server was removed from its cluster")
    await_status(member, "Degraded: 1 removed server still running")


def stop_safely(server, **how):
    do("raftsim operator safe-to-stop -wait 5m s2", server)
    stop(server, **how)


def check(what):
    """Requires that exactly the running servers vote, and that all writes are there. It waits for nothing."""
    configuration = json.loads(shell(f"curl --silent --fail http://{hosts[min(running)]}:4646/v1/operator/raft/configuration"))
    voters = sorted(server["Address"] for server in configuration["Servers"] if server["Voter"])
    assert voters == sorted(f"{hosts[server]}:4647" for server in running), f"{ENGINE}: {what}: the voters are {voters}"
    check_writes(what)


def check_writes(what):
    written.append(f"step/{len(written):02}")
    shell(f"raftsim var put {written[-1]} k=v")
    assert shell("raftsim var list -out terse step/").split() == written, f"{ENGINE}: {what}: a write is lost"
    print(f"{ENGINE}: {what}", flush=True)


def leave(server):
    do("raftsim server leave -address https://10.0.0.4:4646", server)
    assert running.pop(server).wait() == 0, f"{ENGINE}: systemd would restart s{server} after its leave"


def grow_and_shrink():
    add(4)
    add(5)
    check("two servers are added")
    do("raftsim operator raft transfer-leadership s2", 5)
    leave(5)
    stop(4, how=signal.SIGKILL)
    do("raftsim server force-leave s4", 4)
    check("the leader leaves, and a failed server is removed")
    for server in (4, 5):
        start(server)
        await_kept_out(server, member=1)
        do("raftsim server join 10.0.0.4:4647", server)
        ready(server)
        await_status(1, "Healthy")
        check(f"s{server} stays out until it is asked to join")
        leave(server)
    rejoin(4)
    check("a removed server returns with an empty directory")
    leave(4)


def replace_and_move():
    for server in (1, 2, 3):
        stop_safely(server, wipes=True)
        add(server)
    check("all disks are replaced")
    for server in (1, 2, 3):
        do("curl -H @- --fail --retry 300 --retry-delay 1 --retry-max-time 300 "
           "'https://10.0.0.1:4646/v1/operator/safe-to-stop?server=s2'", server)
        stop(server)
        hosts[server] = f"{NETWORK}{server + 10}"
        add(server)
    check("all servers move in turn")
    stop(1, 2, 3)
    hosts.update({server: f"{NETWORK}{server + 20}" for server in (1, 2, 3)})
    list_in_units(1, 2, 3)
    add(1, 2, 3)
    check("all servers move at once")


def await_last_write(server):
    await_response(server, f"var/{written[-1]}?stale")


def move_aside(server):
    if Path(f"s{server}").exists():
        Path(f"s{server}").rename(f"s{server}.{len(written)}.old")


def inspect_logs(servers):
    """Returns the cluster, and the term and index of the last entry, of each server that has an intact log."""
    assert "raftsim storage inspect --data-dir DIR" in MANUAL
    logs = {}
    for server in servers:
        report = attempt(f"raftsim storage inspect --data-dir s{server}").stdout
        if last := re.search(r"^Last entry +(\d+), of term (\d+)$", report, re.MULTILINE):
            logs[server] = (re.search(r"^Cluster +(.+)$", report, re.MULTILINE)[1], int(last[2]), int(last[1]))
    return logs


def recover_longest(remaining, empty=()):
    """The steps for a permanent loss of quorum. It continues the cluster of the servers that have kept their disks."""
    stop(*(server for server in empty if server in running))
    stop(*running)
    logs = inspect_logs(remaining)
    clusters = {cluster for server, (cluster, *_) in logs.items() if server not in empty}
    longest = max((server for server in logs if logs[server][0] in clusters), key=logs.get)
    assert "raftsim storage recover --data-dir DIR --peers NAME=HOST:4647" in MANUAL
    shell(f"raftsim storage recover --data-dir s{longest} {peers(longest)} --yes")
    add(longest)
    rejoin(*(server for server in remaining if server != longest))
    return longest


def rejoin(*servers):
    for server in servers:
        move_aside(server)
    add(*servers)


def recover():
    await_last_write(1)
    stop(2, 3, how=signal.SIGKILL, wipes=True)
    recover_longest([1])
    rejoin(2, 3)
    check("a lost majority is recovered")


def shrink_pods():
    """Scaling runs the preStop hook, and then stops the pod."""
    do("manage raftsim-0 operator autopilot set-config -min-quorum=2")
    stop_safely(3)
    do("manage raftsim-0 server force-leave raftsim-2", 3)
    assert not is_safe_to_stop(2)
    do("manage raftsim-0 server leave -address https://raftsim-1.raftsim-peers:4646", 2)
    running.pop(2).wait()
    check("three pods shrink to one")
    assert shell("raftsim operator raft list-peers").count(":4647") == 1


def is_safe_to_stop(*servers):
    query = "&".join(f"server=s{server}" for server in servers)
    url = f"http://{hosts[max(running)]}:4646/v1/operator/safe-to-stop?{query}"
    return json.loads(shell(f"curl --silent {url}"))["SafeToStop"]


def start_new_cluster(*founders):
    list_in_units(*founders)
    start(*founders)
    initialize(founders[0])
    for founder in founders:
        ready(founder)


def form(options="", founders=(1, 2, 3)):
    """The options are for the default settings."""
    if IS_PRODUCTION:
        create_certificates()
    elif options:
        own_options.update(dict.fromkeys(founders, options))
    start_new_cluster(*founders)
    if IS_PRODUCTION:
        bootstrap_access_control()
    check("the cluster forms")


def play_growth():
    """One server grows to three. Then that server, which is the only initial peer, loses its disk twice."""
    form(founders=[1])
    for server in (2, 3):
        add(server)
        check(f"the cluster grows to {server}")
    initialize(1)
    stop_safely(1, wipes=True)
    add(1)
    check("the disk of the first server is replaced")
    stop_safely(1, wipes=True)
    initialize(1)
    add(1)
    await_log(1, "withdraws the request")
    check("a mistaken initialization forms no second cluster")


def play_no_data():
    """All servers boot without their volumes. Two volumes are then mounted, and the third is lost."""
    form()
    stop(1, 2, 3, how=signal.SIGKILL)
    for server in (1, 2, 3):
        Path(f"s{server}").rename(f"volume{server}")
        Path(f"s{server}.log").unlink()
    start(1, 2, 3)
    for server in (1, 2, 3):
        await_log(server, NO_DATA)
    for server in (1, 2, 3):
        await_status(server, NO_DATA)
        await_unready(server, NO_DATA)
    write = attempt("raftsim var put step/empty k=v")
    assert write.returncode != 0 and NO_DATA in write.stderr, f"{ENGINE}: a write without data: {write}"
    stop(1, 2, 3)
    for server in (2, 3):
        move_aside(server)
        Path(f"volume{server}").rename(f"s{server}")
    assert inspect_logs([1, 2, 3]).keys() == {2, 3}
    add(2, 3)
    add(1)
    await_status(1, "Healthy")
    check("servers without their data wait until it is back")


def play_membership():
    form("--min-quorum 3")
    grow_and_shrink()
    replace_and_move()
    recover()
    shrink_pods()


def await_tolerance():
    """Waits until only the running servers are members, and all are healthy voters. A prune delay would take too long."""
    deadline = time.monotonic() + 120
    while True:
        reply = shell(f"curl --silent http://{hosts[min(running)]}:4646/v1/operator/autopilot/health")
        health = json.loads(reply) if reply.startswith("{") else {}
        if health.get("Healthy") and len(health["Servers"]) == len(health["Voters"]) == len(running):
            return
        assert time.monotonic() < deadline, f"{ENGINE}: the failure tolerance has not returned: {reply}"
        time.sleep(0.5)


def play_replacement():
    """Replaces all machines three times by servers of the same version. Server N + 10 replaces server N."""
    form()
    for old in sorted(running):
        stop(old, how=signal.SIGKILL)
        add(old + 10)
        await_tolerance()
        check(f"s{old} fails, and is then replaced")
    for size in (1, 3):
        servers = sorted(running)
        for batch in (servers[first:first + size] for first in range(0, len(servers), size)):
            add(*(old + 10 for old in batch))
            for old in batch:
                stop_safely(old)
        await_tolerance()
        check(f"all machines are replaced, in batches of {size}")


def play_lost_disks(forms_cluster):
    """The three initial peers of five servers lose their disks, and are initialized by mistake. Only s5 has the last write."""
    form("--min-quorum 5")
    add(4, 5)
    check("the cluster grows to five")
    stop_safely(4)
    check_writes("s4 misses a write")
    await_last_write(5)
    stop(1, 2, 3, how=signal.SIGKILL, wipes=True)
    if forms_cluster:
        stop(5)
    else:
        start(4)
    initialize(1)
    start(1, 2, 3)
    for server in running:
        await_response(server)
    if forms_cluster:
        ready(1)
    else:
        await_log(1, "withdraws the request")
    recover_longest([1, 2, 3, 4, 5], empty=[1, 2, 3])
    check("the cluster is recovered beside " + ("a new one" if forms_cluster else "empty initial peers"))


def save_from_copy(server):
    """Saves the writes of a stopped server, and returns the archive's variables. Server 38 is the copy, and 39 the reader."""
    shell(f"cp -a s{server} s38")
    shell(f"raftsim storage recover --data-dir s38 --peers s{server}={host_of(38)}:4647 --yes")
    launch(38, f"--name s{server}")
    ready(38)
    shell(f"raftsim operator snapshot save -address http://{hosts[38]}:4646 copy.snap")
    stop(38)

    initialize(39)
    launch(39, "--name reader")
    ready(39)
    reader = f"-address http://{hosts[39]}:4646"
    token = f"-token {create_first_token(reader)}" if IS_PRODUCTION else ""
    shell(f"raftsim operator snapshot restore {reader} {token} copy.snap")
    saved = shell(f"raftsim var list {reader} -out terse step/").split()
    stop(39)
    return saved


def play_pruned():
    """Server 3 is removed while it is down, and returns after server 1 is lost. That one returns after the recovery."""
    form()
    stop(3, how=signal.SIGKILL)
    if IS_PRODUCTION:
        do("manage raftsim-0 operator autopilot set-config -min-quorum=2")
        do("raftsim server force-leave s4", 3)
    await_tolerance()
    check("s3 is pruned")
    await_last_write(1)
    before_loss = written.copy()
    stop(1, how=signal.SIGKILL)
    start(3)
    await_response(3)
    recovered = recover_longest([2, 3])
    check("the cluster is recovered beside a pruned server")
    start(1)
    await_kept_out(1, member=recovered)
    refusal = attempt(f"raftsim server join -address http://{hosts[recovered]}:4646 {hosts[1]}:4647")
    assert refusal.returncode != 0 and "replaced-writes" in refusal.stdout + refusal.stderr, f"{ENGINE}: {refusal}"
    stop(1)
    assert save_from_copy(1) == before_loss, f"{ENGINE}: the data of the lost machine has changed"
    rejoin(1)
    await_status(1, "Healthy")
    check("a lost machine stays out with its data, and returns without it")


def corrupt(*servers):
    for server in servers:
        for file in Path(f"s{server}").rglob("*"):
            if file.is_file() and file.stat().st_size > 0:
                file.write_bytes(b"\xaa" * 64 + file.read_bytes()[64:])


def play_corruption():
    """One server is corrupt, then all but one are corrupt or lost, and then all are corrupt."""
    form("--min-quorum 3")
    stop_safely(2)
    corrupt(2)
    rejoin(2)
    check("a corrupt server rejoins")
    await_last_write(3)
    stop(1, 2, how=signal.SIGKILL)
    corrupt(1)
    recover_longest([1, 3])
    rejoin(2)
    check("the only intact log is recovered")
    do("raftsim operator snapshot save backup.snap")
    stop(1, 2, 3)
    corrupt(1, 2, 3)
    assert not inspect_logs([1, 2, 3]), f"{ENGINE}: a corrupt log looks intact"
    for server in (1, 2, 3):
        move_aside(server)
    start_new_cluster(1, 2, 3)
    if IS_PRODUCTION:
        old_token = ENVIRONMENT.pop("NOMAD_TOKEN")
        ENVIRONMENT["NOMAD_TOKEN"] = create_first_token()
    do("raftsim operator snapshot restore backup.snap")
    if IS_PRODUCTION:
        ENVIRONMENT["NOMAD_TOKEN"] = old_token
    check("a backup is restored")


def play_upgrade(has_zones):
    """Three upgrades by replacing machines. Server N + 10 replaces server N, and server 4 is a read replica."""
    def options(server):
        zone = f"--enable-redundancy-zones --redundancy-zone z{server % 10}" if has_zones else ""
        role = "--non-voting-server" if server % 10 == 4 else zone
        return f"--enable-custom-upgrades --upgrade-version {1 + server // 10} {role}"

    def list_voters():
        list_in_units(*(server for server in running if server % 10 != 4))

    own_options.update({server: options(server) for server in range(1, 35)})
    form()
    add(4)
    add(11, 12)
    assert not is_safe_to_stop(1, 2), "ready servers without a vote count as voters"
    add(13, 14)
    line = "raftsim operator safe-to-stop -wait 5m -address https://10.0.0.4:4646 s1 s2 s3"
    assert line in MANUAL
    shell(f"{line.replace('10.0.0.4', hosts[11])} s4")
    stop(1, 2, 3, 4)
    list_voters()
    check_writes("all machines are replaced at once")
    for size in (2, 1):
        old = sorted(running)
        for batch in (old[first:first + size] for first in range(0, len(old), size)):
            add(*(server + 10 for server in batch))
            for server in batch:
                stop_safely(server)
                check_writes(f"s{server} is replaced, in batches of {size}")
        list_voters()


signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
try:
    if PART == "growth":
        play_growth()
    elif PART == "no-data":
        play_no_data()
    elif PART == "membership":
        play_membership()
    elif PART == "replacement":
        play_replacement()
    elif PART in ("lost-disks", "second-cluster"):
        play_lost_disks(forms_cluster=PART == "second-cluster")
    elif PART == "pruned":
        play_pruned()
    elif PART == "corruption":
        play_corruption()
    else:
        play_upgrade(has_zones=PART == "zones")
finally:
    for left in running.values():
        left.kill()
