"""The steps, on one engine. See run."""
import json
import signal
import socket
import sys
import time
from pathlib import Path

from clusters import PATIENCE_SECONDS, Server
from hosts import SECRET, Hosts, address_of

NEW_SECRET = "the second secret of the cluster"
RETURN_SECONDS = 15


def terms_of(hosts):
    return [hosts.read(server, "/v1/agent/self")["stats"]["raft"]["term"] for server in hosts.servers]


def reconnect(hosts):
    """Closes all connections by a reload, so that the current credentials are used."""
    before = len(hosts.nginx.statuses())
    hosts.nginx.reload()
    assert 101 in hosts.nginx.statuses()[before:], "the reload has closed no WebSocket"
    hosts.settle()


def reloads(hosts):
    """A write is always in flight, and no session hides an unknown outcome by a retry."""
    with hosts.step("ten reloads", path="/writes-without-session", interval=0):
        terms = terms_of(hosts)
        for _ in range(10):
            reconnect(hosts)
        assert terms_of(hosts) == terms, f"an election: the terms {terms} became {terms_of(hosts)}"


def short_read_timeout(hosts):
    """Without writes, which would keep the connections busy."""
    usual, hosts.nginx.read_timeout = hosts.nginx.read_timeout, "4s"
    reconnect(hosts)
    before = len(hosts.nginx.errors())
    time.sleep(3 * 4)
    closed = hosts.nginx.errors()[before:].count("timed out")
    assert not closed, f"nginx has closed {closed} idle connections"
    hosts.nginx.read_timeout = usual
    reconnect(hosts)
    print(f"{hosts.name}: idle connections outlast proxy_read_timeout", flush=True)


def return_in_time(hosts, server):
    seconds = hosts.return_elsewhere(server)
    print(f"{hosts.name}: {server.name} is healthy {seconds:.1f} s after its return", flush=True)
    assert seconds <= RETURN_SECONDS, f"the limit is {RETURN_SECONDS} s"


def vanishing(hosts):
    for role in ("follower", "leader"):
        with hosts.step(f"a {role} vanishes", may_fail_writes=True):
            server = getattr(hosts, role)
            hosts.vanish(server)
            return_in_time(hosts, server)


def secret_rotation(hosts):
    with hosts.step("the secret rotates"):
        for secrets in ([SECRET, NEW_SECRET], [NEW_SECRET]):
            for server in hosts.servers:
                hosts.configure(server, secrets=secrets)
                reconnect(hosts)

    with hosts.step("the old secret is refused", may_fail_writes=True):
        before = len(hosts.nginx.statuses())
        hosts.configure(hosts.follower, secrets=[SECRET])
        hosts.wait_until("status 403", lambda: 403 in hosts.nginx.statuses()[before:])
        hosts.wait_until("an unhealthy follower", lambda: hosts.is_unhealthy(hosts.follower, hosts.leader))
        hosts.configure(hosts.follower, secrets=[NEW_SECRET])


def ca_rotation(hosts):
    with hosts.step("the CA rotates"):
        for server in hosts.servers:
            hosts.configure(server, issuers=["old", "new"])
        hosts.nginx.issuer = "new"
        reconnect(hosts)
        for server in hosts.servers:
            hosts.configure(server, issuers=["new"])
            reconnect(hosts)

    with hosts.step("the old CA is refused", may_fail_writes=True):
        hosts.nginx.issuers = {hosts.follower.raft: "old"}
        hosts.nginx.reload()
        log, refusal = hosts.folder / f"{hosts.leader.name}.log", f"{address_of(hosts.follower)}: its certificate is not signed"
        hosts.wait_until("the refusal of the certificate", lambda: refusal in log.read_text(errors="replace"))
        hosts.nginx.issuers = {}
        hosts.nginx.reload()


def rolling_restart(hosts):
    """Each server has a write in flight at SIGTERM, whose body arrives once new requests are refused."""
    with hosts.step("a rolling restart", may_fail_writes=True):
        for server in (hosts.leader, *(other for other in hosts.servers if other is not hosts.leader)):
            value = f"in-flight-{server.name}"
            with socket.create_connection(("127.0.0.1", server.http), PATIENCE_SECONDS) as link, link.makefile("rb") as reply:
                head = f"PUT /writes HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nContent-Length: {len(value)}\r\n\r\n"
                link.sendall(head.encode())
                assert (reply.readline(), reply.readline()) == (b"HTTP/1.1 100 Continue\r\n", b"\r\n")
                server.process.terminate()
                hosts.wait_until("the refusal of new requests", lambda: hosts.read(server, "/revision") is None)
                link.sendall(value.encode())
                status = reply.readline()
            assert status == b"HTTP/1.1 200 OK\r\n", f"the request in flight at SIGTERM got {status}"
            hosts.statuses[value] = "200"
            hosts.wait_for_exit(server)
            hosts.launch(server)
            hosts.settle()


def set_upgrade_migration(hosts, is_enabled):
    path = "/v1/operator/autopilot/configuration"
    settings = hosts.read(hosts.leader, path) | {"DisableUpgradeMigration": not is_enabled}
    answer = hosts.send(hosts.leader, "PUT", path, json.dumps(settings))
    assert answer.status == "200", answer


def join_old_cluster(hosts, new):
    # A migration would promote no server of the new release before there are three.
    set_upgrade_migration(hosts, is_enabled=False)
    with hosts.step("a new server joins the old cluster, and is pruned"):
        joiner = Server("dan")
        hosts.define(joiner, Address=address_of(joiner), Join=[address_of(hosts.follower)])
        joiner.program = new
        reconnect(hosts)
        hosts.servers.append(joiner)
        hosts.launch(joiner)
        hosts.settle()
        hosts.stop(joiner)
        hosts.servers.remove(joiner)
    set_upgrade_migration(hosts, is_enabled=True)


def upgrade(hosts, new):
    first, second, last = hosts.servers
    with hosts.step("one server is upgraded, and each release leads", may_fail_writes=True):
        hosts.restart(first, new)
        for leader in (first, last):
            hosts.lead(leader)
            hosts.settle()

    with hosts.step("the other servers are upgraded", may_fail_writes=True):
        hosts.restart(second, new)
        hosts.restart(last, new)

    with hosts.step("the upgraded servers restart", may_fail_writes=True):
        for server in hosts.servers:
            hosts.restart(server)


def main(mode, engine, folder, raftsim, new, old):
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    new, old = ["dotnet", new], ["dotnet", old]
    if mode == "upgrade":
        for storage in ("durable", "ephemeral"):
            with Hosts(f"{engine}, {storage}", Path(folder, storage), engine, old, storage == "ephemeral") as hosts:
                hosts.form()
                join_old_cluster(hosts, new)
                upgrade(hosts, new)
        return

    with Hosts(engine, folder, engine, new) as hosts:
        hosts.initialize_with(raftsim)
        hosts.form()
        for play in (reloads, short_read_timeout, vanishing, secret_rotation, ca_rotation, rolling_restart):
            play(hosts)


if __name__ == "__main__":
    main(*sys.argv[1:])
