"""Runs the hosts behind nginx, writes to them, and checks their states. See run."""
import contextlib
import itertools
import json
import shutil
import signal
import subprocess
import threading
import time
from collections import Counter

from clusters import ENVIRONMENT, Cluster, request_cluster, reserve_port
from nginx import Nginx

SECRET = "the first secret of the cluster"


def address_of(server):
    return f"127.0.0.1:{server.raft}"


class Hosts(Cluster):
    """A server's port `raft` belongs to nginx. The suite's requests go to the host's own port, `http`."""

    def __init__(self, name, folder, engine, program, is_ephemeral=False):
        super().__init__(name, folder, None, None)
        self.engine, self.program, self.is_ephemeral = engine, program, is_ephemeral
        self.nginx = Nginx(self.folder, self.wait_until)
        self.numbers, self.statuses, self.vanished = itertools.count(), {}, []

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        if failure:
            print(self.logs(), flush=True)
        self.kill(self.servers)
        self.kill_vanished()
        self.nginx.stop()

    def initialize_with(self, raftsim):
        request_cluster(["dotnet", raftsim], self.folder / f"{self.servers[0].name}-data")

    def form(self):
        for server in self.servers:
            self.define(server, Peers=[f"{peer.name}={address_of(peer)}" for peer in self.servers])
        self.nginx.reload()
        for server in self.servers:
            self.launch(server)
        self.settle()

    def define(self, server, **raft):
        server.program = self.program
        storage = {"Ephemeral": True, "FormationDelay": "3s"} if self.is_ephemeral else {"DataFolder": f"{server.name}-data"}
        autopilot = {"AutopilotReconcileInterval": "1s", "InitialAutopilot": {"MinQuorum": 3, "ServerStabilizationTime": "2s"}}
        server.settings = {
            "Engine": self.engine, "Logging": {"LogLevel": {"Microsoft": "Warning"}},
            "Raft": {"Name": server.name} | storage | autopilot | raft}
        self.configure(server, [SECRET], ["old"])
        self.route(server)

    def route(self, server):
        self.nginx.actions[server.raft] = f"proxy_pass http://127.0.0.1:{server.http}"

    def configure(self, server, secrets=None, issuers=None):
        """Replaces the secrets or the trusted CAs in the settings file, and waits until a running host has read it."""
        if secrets:
            additional = {f"Secrets:{index}": secret for index, secret in enumerate(secrets[1:])}
            server.settings["WebSockets"] = {"UseTls": True, "Secret": secrets[0]} | additional
        if issuers:
            server.settings["Authorities"] = "".join((self.folder / f"{issuer}-ca.pem").read_text() for issuer in issuers)
        server.settings["Revision"] = next(self.numbers)
        self.save(server)
        if server.process:
            self.wait_until("the new settings", lambda: self.read(server, "/revision") == server.settings["Revision"])

    def save(self, server):
        (self.folder / server.name).mkdir(exist_ok=True)
        (self.folder / "draft.json").write_text(json.dumps(server.settings))
        (self.folder / "draft.json").replace(self.folder / server.name / "appsettings.json")

    def launch(self, server):
        command = [*server.program, "--contentRoot", self.folder / server.name, "--urls", f"http://127.0.0.1:{server.http}"]
        with open(self.folder / f"{server.name}.log", "ab") as log:
            server.process = subprocess.Popen(command, cwd=self.folder, env=ENVIRONMENT, stdout=log, stderr=log)

    def wait_for_port(self, server):
        self.wait_until(f"the start of {server.name}", lambda: self.read(server, "/revision") is not None)

    def stop(self, server):
        server.process.terminate()
        self.wait_for_exit(server)

    def wait_for_exit(self, server):
        # A host that waits for the WebSockets of the others takes the 30 s of its shutdown timeout.
        assert server.process.wait(25) == 0, f"{server.name} ended with exit code {server.process.returncode}"
        server.process = None

    def restart(self, server, program=None):
        self.stop(server)
        server.program = program or server.program
        self.launch(server)
        self.settle()

    def vanish(self, server):
        """Freezes a host. Its kernel keeps acknowledging, and nginx keeps its connections open, also across the next reload."""
        self.nginx.shutdown_timeout = "1h"
        self.nginx.reload()
        self.nginx.shutdown_timeout = "500ms"
        self.settle()
        server.process.send_signal(signal.SIGSTOP)
        self.vanished.append(server.process)
        other = next(other for other in self.servers if other is not server)
        self.wait_until(f"the failure of {server.name}", lambda: self.is_unhealthy(server, other))

    def return_elsewhere(self, server):
        """Starts a copy of a vanished host on another port. Returns the seconds from its first response to a healthy cluster."""
        server.http = reserve_port()
        if not self.is_ephemeral:
            raft = server.settings["Raft"]
            raft["DataFolder"] = shutil.copytree(self.folder / raft["DataFolder"], f"{self.folder}/data-{server.http}")
            self.save(server)
        self.route(server)
        self.nginx.reload(waits_for_close=False)
        self.launch(server)
        self.wait_for_port(server)
        start = time.monotonic()
        self.settle()
        seconds = time.monotonic() - start
        self.kill_vanished()
        return seconds

    def kill_vanished(self):
        while self.vanished:
            self.vanished[-1].kill()
            self.vanished.pop().wait()

    def is_unhealthy(self, server, asked):
        answer = self.send(asked, "GET", "/v1/operator/autopilot/health")
        return answer.status == "429" and any(
            report["Address"] == address_of(server) and not report["Healthy"] for report in answer.json()["Servers"] or [])

    def lead(self, server):
        def is_leader():
            self.send(server, "PUT", f"/v1/operator/raft/transfer-leadership?address={address_of(server)}")
            return self.read(server, "/v1/status/leader") == address_of(server)
        self.wait_until(f"the leadership of {server.name}", is_leader)

    def _is_settled(self):
        """Health alone may be stale, so every server must also commit a write, and apply those of the others."""
        written = [self.write(server, seconds=3) for server in self.servers]
        health = all(written) and self.read(self.servers[0], "/v1/operator/autopilot/health")
        if not health or not len(health["Voters"]) == len(health["Servers"]) == len(self.servers):
            return False
        leader = next(report["Address"] for report in health["Servers"] if report["Leader"])
        self.leader, self.follower, *_ = sorted(self.servers, key=lambda server: address_of(server) != leader)
        self.wait_until("the replication of writes", lambda: all(set(written) <= set(self.state_of(one)) for one in self.servers))
        return True

    def write(self, server, seconds, path="/writes"):
        """Sends a unique value once. Returns it if it was acknowledged."""
        value = f"write-{next(self.numbers)}"
        self.statuses[value] = "pending"
        self.statuses[value] = self.send(server, "PUT", path, value, seconds=seconds).status
        return value if self.statuses[value] == "200" else None

    def state_of(self, server):
        answer = self.send(server, "GET", "/writes")
        return answer.body.decode().split() if answer.status == "200" else []

    @contextlib.contextmanager
    def step(self, what, may_fail_writes=False, path="/writes", interval=0.02):
        """Writes through every server during a step, and then checks all states."""
        start, has_ended, written = time.monotonic(), threading.Event(), []

        def keep_writing(server):
            while not has_ended.wait(interval):
                written.append(self.write(server, seconds=10, path=path))

        writers = [threading.Thread(target=keep_writing, args=[server], daemon=True) for server in self.servers]
        for writer in writers:
            writer.start()
        try:
            yield
            self.wait_until("an acknowledged write", lambda: any(written))
        finally:
            has_ended.set()
        for writer in writers:
            writer.join()
        failed = written.count(None)
        assert may_fail_writes or not failed, f"{self.name}: {what}: {failed} writes failed"
        self.settle()
        self.check_states()
        print(f"{self.name}: {what}: {len(written) - failed} writes in {time.monotonic() - start:.0f} s", flush=True)

    def check_states(self):
        acknowledged = {value for value, status in self.statuses.items() if status == "200"}
        states = [self.state_of(server) for server in self.servers]
        for server, state in zip(self.servers, states):
            lost, repeated = acknowledged - set(state), [value for value, count in Counter(state).items() if count > 1]
            assert not lost and not repeated, f"{self.name}: {server.name} has lost {sorted(lost)} and repeated {repeated}"

            # A write whose client gave up may still commit, so one state may be a prefix of another.
            assert all(ours == theirs for other in states for ours, theirs in zip(state, other)), f"{self.name}: states diverge"
