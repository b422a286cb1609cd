"""The clusters that race: those of the compatibility tests, with settings that hold neither product back."""
from __future__ import annotations

import json
import shutil
import sys
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from dataclasses import dataclass
from http.client import HTTPSConnection
from pathlib import Path

from clusters import MANAGEMENT, POLL_SECONDS, Cluster, NomadCluster, RaftSimCluster, Server
from network import Network

ENGINES = ("builtin", "dotnext")
NAMES = ("ada", "bob", "cyd", "dan", "eve")

# Under load, a follower trails by more than the default of 250 entries, and the health would then have the status 429.
TRAILING_LOGS_MAX = 1_000_000

# The connections that create tokens at the same time.
TOKEN_WRITERS = 16


@dataclass(frozen=True)
class Setup:
    """What all clusters of a race share."""
    nomad: str
    builds: list[Path]
    work: Path
    certificates: Path | None
    servers: int

    # Long election timeouts, so that load causes no election. Otherwise they are the defaults, which are 1 s everywhere.
    is_patient: bool = True

    # The seconds in which a new server of RaftSim listens for a former cluster only make a race longer.
    has_formation_delay: bool = False

    # The role of the server that gets the load.
    target: str = "leader"

    # The number of tokens, which requests use in turn, and of the rules for paths in their policy.
    tokens: int = 1
    rules: int = 1


def policy_of(rules: int) -> str:
    """Returns a policy whose last rule is for the variables of the race."""
    paths = [*(f"team{number}/*" for number in range(1, rules)), "app/*"]
    blocks = "".join(f'path "{path}" {{ capabilities = ["read", "write", "list"] }}\n' for path in paths)
    return f'namespace "default" {{\nvariables {{\n{blocks}}}\n}}\noperator {{ policy = "read" }}\n'


class Contestant(Cluster):
    """A cluster with a title for the tables. With certificates, its callers send tokens that have a policy."""
    has_jit = False

    def __init__(self, title: str, setup: Setup, folder: Path) -> None:
        Cluster.__init__(self, title, folder / title, setup.nomad, setup.certificates)
        self.title, self.setup = title, setup
        self.servers += [Server(name) for name in NAMES[len(self.servers):setup.servers]]
        self.tokens: list[str] = []
        self.network: Network | None = None

    @property
    def leader(self) -> Server:
        return self.roles["leader"]

    @property
    def target(self) -> Server:
        return self.roles[self.setup.target]

    @property
    def token_file(self) -> Path:
        return self.folder / "tokens"

    def start_server(self, server: Server, launcher: tuple[str, ...] = ()) -> None:
        super().start_server(server, self.network.launcher_of(server) if self.network else launcher)

    def write_of(self, value: str) -> tuple[str, str, str]:
        """Returns the method, the path and the body of a write."""
        return "PUT", "/v1/var/probe", json.dumps({"Items": {"value": value}})

    def await_first_write(self) -> None:
        if self.certificates:
            self.wait_until("the first token", self._bootstrap)
        self.settle()
        self.wait_until("the first write", lambda: self.send(self.leader, *self.write_of("first")).status == "200")
        if self.certificates:
            self.tokens = self._create_tokens()
        self.token_file.write_text("".join(f"{token}\n" for token in self.tokens))

    def discard(self) -> None:
        """Kills the servers and deletes their data."""
        self.kill(self.servers)
        if self.network:
            self.network.close()
        shutil.rmtree(self.folder)

    def _bootstrap(self) -> bool:
        # A reply can be lost while the cluster forms, so success shows in the token itself.
        first = self.servers[0]
        self.send(first, "POST", "/v1/acl/bootstrap", json.dumps({"BootstrapSecret": MANAGEMENT}), seconds=POLL_SECONDS)
        return bool(self.read(first, "/v1/acl/tokens"))

    def _create_tokens(self) -> list[str]:
        rules = json.dumps({"Name": "race", "Rules": policy_of(self.setup.rules)})
        policy = self.send(self.leader, "PUT", "/v1/acl/policy/race", rules)
        assert policy.status == "200", policy
        with ThreadPoolExecutor(TOKEN_WRITERS) as pool:
            shares = [len(range(writer, self.setup.tokens, TOKEN_WRITERS)) for writer in range(TOKEN_WRITERS)]
            return [secret for secrets in pool.map(self._write_tokens, shares) for secret in secrets]

    def _write_tokens(self, count: int) -> list[str]:
        """Uses one connection, because a handshake takes longer than a write."""
        body = json.dumps({"Type": "client", "Policies": ["race"]})
        secrets = []
        with closing(HTTPSConnection(self.leader.host, self.leader.http, context=self.contexts[False])) as link:
            for _ in range(count):
                link.request("PUT", "/v1/acl/token", body, {"X-Nomad-Token": MANAGEMENT})
                secrets.append(json.load(link.getresponse())["SecretID"])
        return secrets


def replaced(text: str, replacements: dict[str, str]) -> str:
    for old, new in replacements.items():
        assert old in text, f"the settings of the tests no longer have {old}"
        text = text.replace(old, new)
    return text


class Nomad(Contestant, NomadCluster):
    def command_of(self, server: Server) -> list[str | Path]:
        *start, shared, flag, own = super().command_of(server)
        common = self.folder / f"{server.name}-common.hcl"
        common.write_text(replaced(shared.read_text(), {
            # The tests turn these metrics on, and they cost Nomad time.
            "prometheus_metrics = true": "",
            "raft_multiplier = 5": f"raft_multiplier = {5 if self.setup.is_patient else 1}",
            "bootstrap_expect = 3": f"bootstrap_expect = {len(self.servers)}",
            "autopilot {": f"autopilot {{\n  max_trailing_logs = {TRAILING_LOGS_MAX}",
            "127.0.0.1": server.host,
        }) + "limits { http_max_conns_per_client = 0 }\n")
        if self.certificates:
            # wrk has no client certificate.
            own.write_text(replaced(own.read_text(), {"verify_https_client = true": ""}))
        return [*start, common, flag, own]


class RaftSim(Contestant, RaftSimCluster):
    def __init__(self, title: str, setup: Setup, folder: Path, engine: str, program: Path) -> None:
        super().__init__(title, setup, folder)
        self.name, self.program = engine, program

        # An executable that is not native starts the runtime through the library hostfxr.
        self.has_jit = program.suffix == ".dll" or b"hostfxr" in program.read_bytes()

    def command_of(self, server: Server) -> list[str | Path]:
        command = [word for word in super().command_of(server) if word != "--tls-verify-https-client"]
        if not self.setup.is_patient:
            for flag in ("--election-timeout", "--request-timeout"):
                del command[command.index(flag):command.index(flag) + 2]
        command += ["--http-connections-max", "1000000", "--max-trailing-logs", str(TRAILING_LOGS_MAX)]
        if server not in self.servers:
            command += ["--join", ",".join(map(self.join_address, self.servers))]
        elif not self.setup.has_formation_delay:
            command += ["--formation-delay", "0s"]
        if self.network:
            command += ["--acl", "false", "--tls-rpc", "false"]
        return command


def create(setup: Setup) -> list[Contestant]:
    """Returns new clusters that do not run yet: Nomad's, and then one for each build and engine."""
    folder = Path(tempfile.mkdtemp(dir=setup.work))
    return [Nomad("Nomad", setup, folder), *(
        RaftSim(f"{engine}-other{number}" if number else engine, setup, folder, engine, program)
        for number, program in enumerate(setup.builds) for engine in ENGINES)]


@contextmanager
def discarding(clusters: list[Contestant]) -> Iterator[list[Contestant]]:
    try:
        yield clusters
    except Exception:
        for cluster in clusters:
            print(cluster.logs(), file=sys.stderr)
        raise
    finally:
        for cluster in clusters:
            cluster.discard()


@contextmanager
def running(clusters: list[Contestant]) -> Iterator[list[Contestant]]:
    """Starts clusters, and waits until each has committed a write."""
    with discarding(clusters):
        for cluster in clusters:
            cluster.start()
        for cluster in clusters:
            cluster.await_first_write()
        yield clusters
