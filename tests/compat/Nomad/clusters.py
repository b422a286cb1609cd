"""Starts clusters of three processes, of Nomad or of RaftSim, and sends requests and commands to them."""
import gzip
import http.client
import json
import os
import re
import socket
import ssl
import subprocess
import threading
import time
import zlib
from dataclasses import dataclass, field
from pathlib import Path

from tracing import Trace

MANAGEMENT = "2b778dd9-f5f1-6f29-b4b4-9a5fa948757a"
UNKNOWN = "00000000-1111-2222-3333-444444444444"
ROLES = ("leader", "follower", "other")
PATIENCE_SECONDS = 300

# A request can be lost while a cluster forms or elects, so one that polls for a condition is soon sent again.
POLL_SECONDS = 10

# No setting of the caller may send a process elsewhere.
ENVIRONMENT = {
    name: value for name, value in os.environ.items()
    if not re.match(r"(NOMAD|CONSUL|VAULT|RAFTSIM|OTEL)_|.*_proxy$", name, re.IGNORECASE)
} | {"CHECKPOINT_DISABLE": "1", "NOMAD_CLI_SHOW_HINTS": "0"}

_reserved = []


def reserve_port():
    """Returns a port that belongs to this test until it ends. It refuses connections while no server listens on it."""
    while True:
        holder = socket.socket()
        holder.bind(("127.0.0.1", 0))
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        _reserved.append(holder)
        with socket.socket(type=socket.SOCK_DGRAM) as gossip:
            try:
                gossip.bind(holder.getsockname())
                return holder.getsockname()[1]
            except OSError:
                continue


def command_for(program):
    """Returns the words that run a build of raftsim: raftsim.dll or an executable."""
    return ["dotnet", program] if Path(program).suffix == ".dll" else [program]


def request_cluster(raftsim, directory):
    """Runs storage init with the command line `raftsim`."""
    subprocess.check_output([*raftsim, "storage", "init", "--data-dir", directory], env=ENVIRONMENT, stdin=subprocess.DEVNULL)


@dataclass
class Answer:
    """The reply to a request, or the exit code and output of a command."""
    status: str
    body: bytes = b""
    headers: dict = field(default_factory=dict)

    def json(self):
        return json.loads(self.body)


class Server:
    def __init__(self, name):
        self.name, self.http, self.raft, self.gossip = name, reserve_port(), reserve_port(), reserve_port()
        self.host = "127.0.0.1"
        self.id = self.process = None


class Cluster:
    """Three servers. With a directory of certificates they use TLS on all ports, and access control."""
    program = None

    def __init__(self, name, folder, nomad, certificates):
        self.name, self.folder, self.nomad, self.certificates = name, Path(folder), nomad, certificates
        self.servers = [Server(name) for name in ("ada", "bob", "cyd")]
        self.roles = {}
        self.values = {"closed": f"127.0.0.1:{reserve_port()}", "management": MANAGEMENT, "unknown": UNKNOWN}
        self.folder.mkdir(parents=True)
        self.contexts = {}
        self.saving = threading.Lock()
        self.trace = Trace()
        if certificates:
            for has_certificate in (False, True):
                self.contexts[has_certificate] = ssl.create_default_context(cafile=self.pem("nomad-agent-ca"))
            self.contexts[True].load_cert_chain(self.pem("global-cli-nomad"), self.pem("global-cli-nomad-key"))

    def pem(self, name):
        return f"{self.certificates}/{name}.pem"

    def command_of(self, server):
        raise NotImplementedError

    def join_address(self, server):
        raise NotImplementedError

    def initialize(self):
        """Takes the step that a new cluster needs beside the start of its servers. Nomad has none."""

    def start(self):
        self.initialize()
        self.start_servers()

    def start_servers(self):
        for server in self.servers:
            self.start_server(server)

    def start_server(self, server, launcher=()):
        with open(self.folder / f"{server.name}.log", "wb") as log:
            server.process = subprocess.Popen(
                [*launcher, *self.command_of(server)],
                cwd=self.folder, env=ENVIRONMENT, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def kill(self, servers):
        for server in servers:
            process, server.process = server.process, None
            if process:
                process.kill()
                process.wait()

    def logs(self):
        return "\n".join(
            f"{self.name}, {log.name}: {line}"
            for log in sorted(self.folder.glob("*.log")) for line in log.read_text(errors="replace").splitlines()[-10:])

    def send(self, server, method, path, body=None, headers=None, connection="usual", seconds=PATIENCE_SECONDS):
        """A header with the value None is left out. The connection is "usual", "without TLS" or "without a certificate"."""
        if self.certificates and connection != "without TLS":
            link = http.client.HTTPSConnection(
                server.host, server.http, timeout=seconds, context=self.contexts[connection == "usual"])
        else:
            link = http.client.HTTPConnection(server.host, server.http, timeout=seconds)
        headers = ({"X-Nomad-Token": MANAGEMENT} if self.certificates else {}) | (headers or {})
        try:
            link.request(method, path, body, {name: value for name, value in headers.items() if value is not None})
            reply = link.getresponse()
            data, coding = reply.read(), reply.getheader("Content-Encoding")
            if data and coding:
                data = gzip.decompress(data) if coding == "gzip" else zlib.decompress(data, -zlib.MAX_WBITS)
            return Answer(str(reply.status), data, {name.title(): reply.getheader(name) for name, _ in reply.getheaders()})
        except (OSError, http.client.HTTPException):
            return Answer("closed")
        finally:
            link.close()

    def run(self, server, arguments, program=None, token=MANAGEMENT):
        """Runs a command against a server: with a build of raftsim if that is given, and otherwise with Nomad's command line."""
        variables = {"NOMAD_ADDR": f"http{'s' if self.certificates else ''}://{server.host}:{server.http}"}
        if self.certificates:
            variables |= {
                "NOMAD_TOKEN": token, "NOMAD_CACERT": self.pem("nomad-agent-ca"),
                "NOMAD_CLIENT_CERT": self.pem("global-cli-nomad"), "NOMAD_CLIENT_KEY": self.pem("global-cli-nomad-key")}
        done = subprocess.run(
            [*(command_for(program) if program else [self.nomad]), *arguments],
            cwd=self.folder, env=ENVIRONMENT | variables, timeout=PATIENCE_SECONDS,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        return Answer(f"exit {done.returncode}", done.stdout)

    def wait_until(self, what, condition):
        end = time.monotonic() + PATIENCE_SECONDS
        while not condition():
            self.check_processes()
            if time.monotonic() > end:
                raise TimeoutError(f"{self.name}: waited {PATIENCE_SECONDS} s for {what}")
            time.sleep(0.1)

    def check_processes(self):
        for server in self.servers:
            if server.process and server.process.poll() is not None:
                raise ChildProcessError(f"{self.name}: {server.name} ended with exit code {server.process.returncode}")

    def read(self, server, path):
        """Returns the JSON of a successful reply, or else None."""
        answer = self.send(server, "GET", path, seconds=POLL_SECONDS)
        return answer.json() if answer.status == "200" else None

    def settle(self):
        """Waits until the cluster is healthy and every server has applied all writes, and notes the role of each."""
        self.wait_until("a healthy cluster whose servers agree", self._is_settled)

    def _is_settled(self):
        health = self.read(self.servers[0], "/v1/operator/autopilot/health")
        if not health or len(health["Voters"]) != len(self.servers):
            return False
        reports = {report["Name"].removesuffix(".global"): report for report in health["Servers"]}
        for server in self.servers:
            server.id = reports[server.name]["ID"]
        self.roles = dict(zip(ROLES, sorted(self.servers, key=lambda server: server.id != health["Leader"])))
        agents = [self.read(server, "/v1/agent/self") for server in self.roles.values()]
        lists = [self.read(server, "/v1/agent/members") for server in self.servers]
        are_known = all(lists) and all(
            member["Status"] == "alive" for one in lists for member in one["Members"]
            if member["Name"].removesuffix(".global") in (server.name for server in self.servers))
        return are_known and all(agents) and agents[0]["stats"]["raft"]["state"] == "Leader" and all(
            agent["stats"]["nomad"]["leader_addr"] == f"{self.roles['leader'].host}:{self.roles['leader'].raft}"
            and int(agent["stats"]["raft"]["applied_index"]) >= int(agents[0]["stats"]["raft"]["last_log_index"])
            and agent["stats"]["raft"]["fsm_pending"] == "0" for agent in agents)

    def lose_leader(self):
        """Leaves only the follower, and waits until it knows that there is no leader."""
        self.kill([self.roles["leader"], self.roles["other"]])
        self.wait_until("the loss of the leader", lambda: self.read(self.roles["follower"], "/v1/status/leader?stale") == "")

    def names(self):
        """Returns the values that differ between clusters, by the names that requests and reports use for them."""
        names = dict(self.values)
        for role, server in self.roles.items():
            names |= {
                role: server.name, f"{role}-id": server.id, f"{role}-address": f"{server.host}:{server.raft}",
                f"{role}-http": f"{server.host}:{server.http}", f"{role}-port": str(server.raft),
                f"{role}-gossip": str(server.gossip)}
        return names


class NomadCluster(Cluster):
    def join_address(self, server):
        return f"{server.host}:{server.gossip}"

    def send(self, *arguments, **named):
        # When Nomad refuses an archive, its error races with that of the stream which it has closed.
        for _ in range(100):
            answer = super().send(*arguments, **named)
            if b"msgpack encode error" not in answer.body:
                break
        return answer

    def command_of(self, server):
        others = [f"{other.host}:{other.gossip}" for other in self.servers if other is not server]
        settings = f"""
            name = "{server.name}"
            data_dir = "{self.folder / server.name}"
            ports {{
              http = {server.http}
              rpc = {server.raft}
              serf = {server.gossip}
            }}
            server {{
              server_join {{
                retry_join = {json.dumps(others)}
                retry_interval = "1s"
              }}
            }}"""
        if self.certificates:
            settings += f"""
            acl {{ enabled = true }}
            tls {{
              http = true
              rpc = true
              verify_server_hostname = true
              verify_https_client = true
              ca_file = "{self.pem('nomad-agent-ca')}"
              cert_file = "{self.pem('global-server-nomad')}"
              key_file = "{self.pem('global-server-nomad-key')}"
            }}"""
        own = self.folder / f"{server.name}.hcl"
        own.write_text(settings + "\n")
        return [self.nomad, "agent", "-config", Path(__file__).resolve().with_name("server.hcl"), "-config", own]


class RaftSimCluster(Cluster):
    """Its name is that of its engine."""

    def __init__(self, name, folder, nomad, certificates, program):
        super().__init__(name, folder, nomad, certificates)
        self.program = program

    def join_address(self, server):
        return f"{server.host}:{server.raft}"

    def initialize(self):
        command = self.command_of(self.servers[0])
        request_cluster(command[:command.index("server")], self.folder / self.servers[0].name)

    def command_of(self, server):
        command = [
            *command_for(self.program), "server", "--engine", self.name, "--name", server.name, "--data-dir", server.name,
            "--http", f"{server.host}:{server.http}", "--rpc", f"{server.host}:{server.raft}",
            "--peers", ",".join(f"{peer.name}={peer.host}:{peer.raft}" for peer in self.servers),
            "--election-timeout", "3s", "--request-timeout", "60s", "--last-contact-threshold", "30s"]
        if self.certificates:
            command += [
                "--acl", "--tls-verify-https-client", "--tls-ca-file", self.pem("nomad-agent-ca"),
                "--tls-cert-file", self.pem("global-server-nomad"), "--tls-key-file", self.pem("global-server-nomad-key")]
        return command
