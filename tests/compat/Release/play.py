"""Compares two builds from outside. See run."""
import json
import re
import shlex
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from functools import reduce
from operator import getitem
from pathlib import Path
from typing import Any

from clusters import ENVIRONMENT, MANAGEMENT, POLL_SECONDS, RaftSimCluster

OLD, NEW, WORK = (Path(argument).resolve() for argument in sys.argv[1:])
VARIABLES = 'namespace "default" { variables { path "*" { capabilities = ["%s"] } } }'

# The weakest come first, so that the others still find what they change.
POLICIES = {
    **{f"{block}-{right}": f'{block} {{ policy = "{right}" }}' for right in ("read", "write") for block in ("node", "agent")},
    **{f"variables-{right}": VARIABLES % right for right in ("list", "read", "write", "destroy")},
    **{f"operator-{right}": f'operator {{ policy = "{right}" }}' for right in ("read", "write")}}

# Which tokens matter to a command, by its first word. Every command also runs without a token, and with a management token.
RELEVANT = {"var": "variables", "operator": "operator", "status": "operator|node", "server": "node|agent", "acl": "operator-write"}

# These run until they are stopped, need input or other machines, or compute for long.
SKIPPED = re.compile(r"^(cluster|server( --|$| leave)|var watch|simulate|what-if.*(--from|--check-up)|.*rolling-restart)|[…|<>$]|[A-Z]{4}")
BODIES = {
    "/v1/var/": '{"Items":{"k":"v"}}', "/v1/acl/policy/": json.dumps({"Name": "sample", "Rules": POLICIES["node-read"]}),
    "/v1/acl/token": '{"Type":"management"}', "/autopilot/configuration": '{"CleanupDeadServers":false,"LastContactThreshold":"30s"}'}

# Each case that breaks on purpose, with words of its upgrade step in the changelog.
UPGRADE_STEPS: dict[str, str] = {}


def program_of(tree):
    """A release may target an earlier .NET, and a checkout may still have a build for one."""
    return max(tree.glob("src/RaftSim.Cli/bin/Debug/net*/raftsim.dll"))


def run(tree, arguments, folder=WORK, variables=None):
    return subprocess.run(
        ["dotnet", program_of(tree), *arguments], cwd=folder, env=ENVIRONMENT | (variables or {}), timeout=600,
        stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace", check=False)


def help_pages(command=()):
    """Returns the old help of a command and of all below it."""
    text = run(OLD, ["help", *command]).stdout
    listed = re.search(r"^Commands:\n((?: .*\n)+)", text, re.MULTILINE)
    pages = {command: text}
    for name in re.findall(r"^  ([a-z-]+)  ", listed[1] if listed else "", re.MULTILINE):
        pages |= help_pages((*command, name))
    return pages


def missing_options(pages):
    for command, text in pages.items():
        now = run(NEW, ["help", *command]).stdout
        for option in set(re.findall(r"^  (--[a-z-]+)", text, re.MULTILINE)) - set(re.findall(r"--[a-z-]+", now)):
            if (what := f"raftsim {' '.join(command)}: {option} is gone") not in UPGRADE_STEPS:
                yield what


def commands_of(pages):
    texts = [*pages.values(), *(page.read_text() for page in sorted([OLD / "README.md", *OLD.glob("docs/**/*.md")]))]
    lines = [line.strip() for text in texts for line in re.findall(r"(?:^ *|\$ |`)raftsim ([a-z][^`\n]*)", text, re.MULTILINE)]
    lines = [re.sub(r" --?address[ =]\S+| --seeds? \S+", "", line) for line in lines if not SKIPPED.search(line)]
    # An example may wait for something that never happens here, such as a safe stop of two of the three servers.
    lines = [re.sub(r"(-wait[ =])\d+m\b", r"\g<1>2s", line) for line in lines]
    return list(dict.fromkeys(line + (" --seed 1 --no-advice" if line.startswith("what-if") else "") for line in lines))


def requests_of():
    for path in json.loads((OLD / "src/RaftSim.Http/openapi.json").read_text())["paths"]:
        path = path.format(accessor="00000000-0000-0000-0000-000000000002", name="sample", path="sample")
        body = next((body for part, body in BODIES.items() if part in path), None)
        for method in ("GET",) if path.endswith(("/leave", "/transfer-leadership")) else ("PUT", "POST", "GET", "DELETE"):
            yield method, path, body if method in ("PUT", "POST") else None


def fields_of(value, path=""):
    if isinstance(value, dict):
        return {field for name, part in value.items() for field in fields_of(part, f"{path}.{name}")} | {path}
    return {field for part in value for field in fields_of(part, f"{path}[]")} | {path} if isinstance(value, list) else {path}


def inline_references(document: dict[str, Any]) -> None:
    """An OpenAPI document means the same whether it has its path items and responses in place, or refers to them."""
    def follow(node: dict[str, Any]) -> dict[str, Any]:
        return reduce(getitem, node["$ref"].split("/")[1:], document) if "$ref" in node else node

    document["paths"] = {path: follow(item) for path, item in document["paths"].items()}
    for item in document["paths"].values():
        for operation in item.values():
            operation["responses"] = {status: follow(response) for status, response in operation["responses"].items()}
    document["components"].pop("pathItems", None)


def outcome(code, body):
    try:
        # Keys that are ids differ between clusters.
        value = json.loads(re.sub(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "ID", body))
    except ValueError:
        return code, set(), body
    if isinstance(value, dict) and "openapi" in value:
        inline_references(value)
    return code, fields_of(value), body


class Build(RaftSimCluster):
    """Three servers of one build, with access control, and with the names and files that the manual uses."""

    def __init__(self, tree, name):
        super().__init__("builtin", WORK / name, None, None, program_of(tree))
        self.tree = tree
        for number, server in enumerate(self.servers, 1):
            server.name = f"s{number}"
        (self.folder / "acl.json").write_text(json.dumps({"Tokens": [{"Secret": MANAGEMENT, "Type": "management"}]}))
        (self.folder / "board.hcl").write_text(POLICIES["operator-read"])
        (self.folder / "backup.sh").write_text("#!/bin/sh\n")
        (self.folder / "backup.sh").chmod(0o755)

    def command_of(self, server):
        return [*super().command_of(server), "--acl-file", "acl.json"]

    def send(self, server, method, path, body=None, headers=None, **named):
        return super().send(server, method, path, body, {"X-Nomad-Token": MANAGEMENT} | (headers or {}), **named)

    def _is_settled(self) -> bool:
        """The health report can predate a command that has removed a server."""
        for member in self.servers:
            if configuration := self.read(member, "/v1/operator/raft/configuration"):
                self._join_removed(member, configuration)
                return sum(server["Voter"] for server in configuration["Servers"]) == len(self.servers) and super()._is_settled()
        return False

    def _join_removed(self, member, configuration):
        """A server that a command has removed returns only on request."""
        for address in {*map(self.join_address, self.servers)} - {server["Address"] for server in configuration["Servers"]}:
            self.send(member, "PUT", f"/v1/agent/join?address={address}", seconds=POLL_SECONDS)

    def tokens(self):
        yield "no token", ""
        for name, rules in POLICIES.items():
            self.send(self.servers[0], "PUT", f"/v1/acl/policy/{name}", json.dumps({"Name": name, "Rules": rules}))
            token = self.send(self.servers[0], "PUT", "/v1/acl/token", json.dumps({"Type": "client", "Policies": [name]}))
            yield name, token.json()["SecretID"]
        yield "management", MANAGEMENT

    def play(self, commands):
        """Returns the outcome of each command and request, by a line that describes it."""
        self.start()
        self.settle()
        results = {}
        for name, secret in self.tokens():
            self.send(self.servers[0], "PUT", "/v1/var/app/db", '{"Items":{"host":"db0"}}')
            self.settle()
            for method, path, body in requests_of():
                answer = self.send(self.roles["leader"], method, path, body, {"X-Nomad-Token": secret or None})
                results[f"{method} {path} ({name})"] = outcome(answer.status, answer.body.decode(errors="replace"))
            for line in commands:
                if name == "management" or re.match(f"no token|{RELEVANT.get(line.split()[0], '$')}", name):
                    self.settle()
                    variables = {"NOMAD_ADDR": f"http://127.0.0.1:{self.roles['leader'].http}", "NOMAD_TOKEN": secret}
                    done = run(self.tree, shlex.split(re.sub(r"[\d.]+:\d+", self.values["closed"], line)), self.folder, variables)
                    results[f"raftsim {line} ({name})"] = outcome(f"exit {done.returncode}", done.stdout or done.stderr)
        return results


def breaks(old, new):
    for what, (code, fields, _) in old.items():
        now, present, text = new[what]
        if code != now:
            print(f"{what}: {code} became {now}: {text[:200]!r}")

        # The OpenAPI document says that the fields of the web UI's state may change in any release.
        missing = set() if what.startswith("GET /ui/state ") else fields - present
        is_broken = code in ("exit 0", "200", "204") and (code != now or missing)
        if is_broken and what not in UPGRADE_STEPS:
            yield f"{what}: {code} became {now}; missing fields: {sorted(missing)}"
        if not is_broken and what in UPGRADE_STEPS:
            yield f"{what}: its upgrade step is not needed"


def missing_upgrade_steps():
    changelog = " ".join((NEW / "CHANGELOG.md").read_text().split())
    last_release = (NEW / "tests/compat/last-release").read_text().strip()
    since_release = changelog[:changelog.index(f"commit {last_release})")]
    return [f"{what}: the changelog lacks its upgrade step" for what, step in UPGRADE_STEPS.items() if step not in since_release]


signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
builds = [Build(OLD, "old-cluster"), Build(NEW, "new-cluster")]
try:
    old_help = help_pages()
    played = commands_of(old_help)
    with ThreadPoolExecutor() as pool:
        before, after = pool.map(lambda build: build.play(played), builds)
    problems = [*missing_options(old_help), *breaks(before, after), *missing_upgrade_steps()]
finally:
    for build in builds:
        build.kill(build.servers)
worked = sum(code in ("exit 0", "200", "204") for code, _, _ in before.values())
print(*problems, f"{len(old_help)} help pages, {len(before)} cases of which {worked} worked, {len(problems)} breaks", sep="\n")
sys.exit(bool(problems))
