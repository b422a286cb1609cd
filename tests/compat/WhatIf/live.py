"""A cluster of processes on loopback, of Nomad or of RaftSim, whose servers are called n1, n2 and so on."""
import http.client
import json
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

NOMAD_TESTS = Path(__file__).resolve().parents[1] / "Nomad"
sys.path.append(str(NOMAD_TESTS))
from clusters import ENVIRONMENT, PATIENCE_SECONDS, Server, request_cluster

SIGNALS = {"kill": signal.SIGKILL, "stop": signal.SIGTERM, "pause": signal.SIGSTOP, "resume": signal.SIGCONT}
SETTINGS = "/v1/operator/autopilot/configuration"
HEALTH = "/v1/operator/autopilot/health"
RAFT = "/v1/operator/raft/configuration?stale"


def ask(server, path, body=None, seconds=1.0, method="GET"):
    """Returns the status and the JSON of the answer, or 0 if there is no such answer. A request with a body is a PUT."""
    connection = http.client.HTTPConnection("127.0.0.1", server.http, timeout=seconds)
    try:
        connection.request(method if body is None else "PUT", path, None if body is None else json.dumps(body))
        reply = connection.getresponse()
        return reply.status, json.loads(reply.read())
    except (OSError, ValueError, http.client.HTTPException):
        return 0, None
    finally:
        connection.close()


class LiveCluster:
    """`kind` is nomad, or an engine of RaftSim."""

    def __init__(self, kind, program, scenario, folder):
        self.kind, self.program, self.scenario, self.folder = kind, program, scenario, Path(folder)
        added = sum(verb == "add" for _, verb, _ in scenario.steps())
        self.servers = {f"n{number + 1}": Server(f"n{number + 1}") for number in range(scenario.servers + added)}
        self.founders = list(self.servers.values())[:scenario.servers]
        self.zones = dict(zip(self.servers, scenario.zones))

    def form(self):
        """Starts the first servers, and returns the time of the election, and the autopilot settings when they are in force."""
        if self.kind != "nomad":
            request_cluster([self.program], self.folder / self.founders[0].name)
        for server in self.founders:
            self.act("add", server.name)
        self.leader()
        elected = time.monotonic()
        self.wait_for(HEALTH, lambda health: len(health["Voters"]) == len(self.founders))

        # The first setting is the default of both products, which server.hcl changes for the sake of another test.
        settings = self.wait_for(SETTINGS) | {"LastContactThreshold": "200ms"} | self.scenario.autopilot
        self.wait_for(SETTINGS, body=settings)
        return elected, settings

    def wait_for(self, path, condition=bool, body=None):
        end = time.monotonic() + PATIENCE_SECONDS
        while time.monotonic() < end:
            running = self.running()
            status, answer = ask(running, path, body, seconds=10)
            if status == 200 and condition(answer):
                return answer
            time.sleep(0.2)
        raise TimeoutError(f"{self.kind}: waited {PATIENCE_SECONDS} s for {path}")

    def running(self):
        """Returns a server whose process runs."""
        for server in self.servers.values():
            if server.process and server.process.poll() is None:
                return server
        raise ChildProcessError(f"{self.kind}: all servers have ended:\n{(self.folder / 'n1.log').read_text()[-2000:]}")

    def name_at(self, address):
        return next(server.name for server in self.servers.values() if address.endswith(f":{server.raft}"))

    def leader(self):
        return self.name_at(self.wait_for("/v1/status/leader"))

    def act(self, verb, name):
        server = self.servers.get(name)
        if verb in ("isolate", "heal"):
            self._cut_off(server)
        elif verb in SIGNALS:
            server.process.send_signal(SIGNALS[verb])
        elif verb == "wipe":
            server.process.wait()
            shutil.rmtree(self.folder / name)
        elif verb == "remove":
            leader = self.servers[self.leader()]
            peer = next(peer for peer in ask(leader, RAFT)[1]["Servers"] if self.name_at(peer["Address"]) == name)
            ask(leader, f"/v1/operator/raft/peer?id={peer['ID']}", method="DELETE")
        else:
            self._start(server)

    def _cut_off(self, server):
        """Drops all packets between one server, or none, and the others. Each server's process has a group of its own."""
        rules = ""
        if server:
            ports = f"{{ {server.raft}, {server.gossip} }}"
            rules = f"""meta skgid != {server.raft} th dport {ports} meta mark set 1
                meta skgid {server.raft} th sport != {server.http} th dport != {ports} meta mark set 1"""

        # A packet that is dropped on its way out would be an error for its sender.
        subprocess.run(["nft", "-f", "-"], text=True, check=True, input=f"""
            add table ip cut
            delete table ip cut
            table ip cut {{
              chain leaving {{ type filter hook output priority 0; {rules}
              }}
              chain arriving {{ type filter hook input priority 0; meta mark 1 drop
              }}
            }}\n""")

    def _start(self, server):
        # As a service manager does, wait for a process that is about to end.
        if server.process:
            server.process.wait()
        command = self._nomad_command(server) if self.kind == "nomad" else self._raftsim_command(server)
        with open(self.folder / f"{server.name}.log", "ab") as log:
            server.process = subprocess.Popen(
                command, cwd=self.folder, env=ENVIRONMENT, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                group=server.raft if self.scenario.cuts() else None)

    def end(self):
        for server in self.servers.values():
            if server.process:
                server.process.kill()
                server.process.wait()

    def _nomad_command(self, server):
        timing = self.scenario.timing
        own = self.folder / f"{server.name}.hcl"
        own.write_text(f"""
            name = "{server.name}"
            data_dir = "{self.folder / server.name}"
            leave_on_terminate = {json.dumps(timing.get("leave_on_terminate", False))}
            ports {{
              http = {server.http}
              rpc = {server.raft}
              serf = {server.gossip}
            }}
            server {{
              bootstrap_expect = {len(self.founders)}
              raft_multiplier = {timing.get("raft_multiplier", 1)}
              redundancy_zone = "{self.zones.get(server.name, "")}"
              server_join {{
                retry_join = {json.dumps([f"127.0.0.1:{founder.gossip}" for founder in self.founders])}
                retry_interval = "1s"
              }}
            }}\n""")
        return [self.program, "agent", "-config", NOMAD_TESTS / "server.hcl", "-config", own]

    def _raftsim_command(self, server):
        command = [
            self.program, "server", "--engine", self.kind, "--name", server.name, "--data-dir", server.name,
            "--http", f"127.0.0.1:{server.http}", "--rpc", f"127.0.0.1:{server.raft}"]
        if server.name in self.zones:
            command += ["--redundancy-zone", self.zones[server.name]]
        if server in self.founders:
            return command + ["--peers", ",".join(f"{peer.name}=127.0.0.1:{peer.raft}" for peer in self.founders)]
        return command + ["--join", ",".join(f"127.0.0.1:{peer.raft}" for peer in self.founders)]
