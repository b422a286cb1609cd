"""The requests and commands. <name> stands for a value that differs between clusters: see Cluster.names.

The only addresses in them are those of the cluster and <closed>, a port of this test on which no server listens.
"""
import json
from dataclasses import dataclass, field
from typing import Optional

RAFT, PEER, TRANSFER = (f"/v1/operator/raft/{name}" for name in ("configuration", "peer", "transfer-leadership"))
CONFIG, HEALTH, SNAPSHOT = "/v1/operator/autopilot/configuration", "/v1/operator/autopilot/health", "/v1/operator/snapshot"
JOIN, FORCE_LEAVE = "/v1/agent/join", "/v1/agent/force-leave"
READS = [
    RAFT, CONFIG, HEALTH, SNAPSHOT, "/v1/status/leader", "/v1/status/peers", "/v1/agent/members", "/v1/agent/servers",
    "/v1/agent/self", "/v1/agent/health", "/v1/metrics", "/v1/regions", "/v1/nodes"]
SETTINGS = '{"CleanupDeadServers":true,"LastContactThreshold":"30s","MaxTrailingLogs":250,"ServerStabilizationTime":"10s"}'
POLICIES = {
    f"{scope}-{right}": f'{scope} {{ policy = "{right}" }}'
    for scope, right in [("operator", "read"), ("operator", "write"), ("agent", "read"), ("agent", "write"), ("node", "read")]
} | {"snapshot-save": 'operator { capabilities = ["snapshot-save"] }'}


@dataclass
class Request:
    method: str
    path: str
    body: Optional[str] = None
    headers: dict = field(default_factory=dict)
    connection: str = "usual"

    # Names for members of the reply, such as "Lock.ID", which later cases use.
    keeps: dict = field(default_factory=dict)

    # A write that the third server gets while this request waits.
    meanwhile: Optional["Request"] = None

    def __str__(self):
        parts = [self.method, self.path, self.body, *(f"{name}: {value or 'none'}" for name, value in self.headers.items())]
        return " ".join(part for part in parts + [self.connection != "usual" and self.connection] if part)


@dataclass
class Command:
    line: str

    # Whether the clusters of RaftSim get it from raftsim. Of a failure only the exit code is compared then.
    is_ours: bool = False

    def __str__(self):
        return f"{'raftsim' if self.is_ours else 'nomad'} {self.line}"


def settle(cluster):
    """A function among the cases is a step that each cluster takes before the next case."""
    cluster.settle()


def get(path, headers=None):
    return Request("GET", path, None, headers or {})


def put(path, body=None, **more):
    return Request("PUT", path, json.dumps(body) if isinstance(body, dict) else body, **more)


def joins():
    """A join that fails takes some seconds."""
    yield from (put(JOIN + "?address=<closed>"), Command("server join <closed>"))


def reads():
    for path in READS:
        yield get(path)
        for query in ("stale", "stale=false", "stale=maybe", "pretty", "pretty=0", "pretty=false", "region=global", "region=mars",
                      "index=x", "index=1&wait=100ms", "wait=x", "wait=1s", "per_page=x", "namespace=other", "filter=x",
                      "reverse=x", "stale=maybe&index=x&wait=x&per_page=x", "stale=%zz", "a;b"):
            yield get(f"{path}?{query}")
        for header in ({"Accept-Encoding": "gzip"}, {"Accept-Encoding": "deflate"}, {"X-Nomad-Token": "<unknown>"}):
            yield get(path, header)
    yield from map(get, (
        CONFIG + "?index=999999&wait=100ms", "/v1/nodes?index=999999&wait=100ms", "/v1/agent/health?type=server",
        "/v1/agent/health?type=client", "/v1/agent/health?type=x", "/v1/agent/health?type=client&type=server&pretty",
        "/v1/metrics?format=prometheus", "/v1/metrics?format=x"))
    yield get(RAFT, {"Origin": "http://other.example"})
    yield get(RAFT, {"Host": "nomad.service.consul:4646"})


def wrong_methods_and_paths():
    for path in READS + [PEER, TRANSFER, JOIN, FORCE_LEAVE]:
        yield from (Request(method, path) for method in ("HEAD", "POST", "PUT", "DELETE", "PATCH", "OPTIONS"))
    yield from map(get, (
        PEER, TRANSFER, JOIN, FORCE_LEAVE, RAFT + "/", HEALTH + "/", "/v1/operator/raft/x", "/v1/nothing", "/v1/Regions",
        "/operator/autopilot/health", "/v1//status/leader", "/v1/status/../regions", "/"))


def settings():
    for body in (
            " ", "{", "}", "[]", "null", "1", '"x"', "{}", SETTINGS + "x", "\ufeff{}", '{"a":tru}', '{"a":"\\x"}',
            "[" * 10_001, '{"LastContactThreshold":200}', '{"LastContactThreshold":"1d"}', '{"LastContactThreshold":"10"}',
            '{"LastContactThreshold":"x"}', '{"LastContactThreshold":"-1s"}', '{"LastContactThreshold":"1.5h"}',
            '{"LastContactThreshold":null}', '{"ServerStabilizationTime":[]}', '{"MaxTrailingLogs":-1}',
            '{"MaxTrailingLogs":1.5}', '{"MaxTrailingLogs":"1"}', SETTINGS, '{"MaxTrailingLogs":null}',
            '{"MaxTrailingLogs":7,"MaxTrailingLogs":null}', '{"MinQuorum":-1}', '{"minquorum":3}', '{"MinQuorum":4294967296}',
            '{"MinQuorum":1.0}', '{"MinQuorum":1e2}', '{"MinQuorum":1,}', '{/**/}', "null,",
            '{"CleanupDeadServers":"true"}', '{"ModifyIndex":"x"}',
            '{"EnableRedundancyZones":true,"EnableCustomUpgrades":true,"DisableUpgradeMigration":true}'):
        yield put(CONFIG, body)
        yield get(CONFIG if body.startswith(SETTINGS) else CONFIG + "?after-omitted-fields")
    yield put(CONFIG, '{"CleanupDeadServers":false,"LastContactThreshold":"0s","MaxTrailingLogs":0,"ServerStabilizationTime":"0"}')
    yield get(CONFIG)
    yield from (put(CONFIG, body) for body in ('{"cleanup_dead_servers":true}', '{"\\ud800":"\\udc00"}'))
    yield from (put(CONFIG + "?CAS=1", SETTINGS), put(CONFIG + "?namespace=a&idempotency_token=b&wait=1s", SETTINGS))
    yield put(CONFIG, SETTINGS)
    yield Request("GET", CONFIG, keeps={"cas": "ModifyIndex"})
    for query in ("cas=0", "cas=1", "cas=<cas>", "cas=<cas>", "cas=abc", "cas=", "cas=-1", "region=mars", "pretty"):
        yield put(f"{CONFIG}?{query}", SETTINGS)
    yield settle


def bad_health():
    def until_unhealthy(cluster):
        def is_unhealthy():
            answer = cluster.send(cluster.roles["leader"], "GET", HEALTH)
            return answer.status == "429" and all(one["Leader"] or not one["Healthy"] for one in answer.json()["Servers"])

        cluster.wait_until("unhealthy followers", is_unhealthy)

    yield from (put(CONFIG, '{"LastContactThreshold":"-1s","MaxTrailingLogs":250}'), until_unhealthy)
    yield from (get(HEALTH), Command("operator autopilot health"), put(CONFIG, SETTINGS), settle)


def membership():
    for query in ("id=x", "id=", "id=<unknown>", "address=<closed>", "address=", "id=x&address=y", "id=<unknown>&region=mars"):
        yield Request("DELETE", f"{PEER}?{query}")
    for query in (
            "id=", "id=x", "id=<unknown>", "id=" + "z" * 36, "address=", "address=x", "address=<closed>",
            "address=localhost:1", "address=127.1:1", "address=127.0.0.256:1", "address=127.0.0.01:1",
            "address=127.0.0.1.1:1", "address=127..0.1:1", "address=127.0.0.:1", "address=127.0.0.1!:1", "address=::1:1",
            "address=[127.0.0.1]:1", "address=127.0.0.1:x", "id=<other-id>&address=<other-address>",
            "id=<other-id>&id=<leader-id>", "id=<leader-id>", "id=<leader-id>&pretty", "id=<leader-id>&region=mars",
            "address=<leader-address>"):
        yield put(f"{TRANSFER}?{query}")
    yield from map(put, (
        JOIN + "?address=<other-join>", "/v1/agent/servers?address=<closed>", FORCE_LEAVE + "?node=nobody",
        FORCE_LEAVE + "?node=nobody&prune=x", FORCE_LEAVE + "?node=nobody&prune=true"))
    yield put(SNAPSHOT, "not an archive")


def transfer():
    yield put(TRANSFER + "?id=<other-id>")
    yield settle


def transfer_by_command():
    yield Command("operator raft transfer-leadership -peer-id <other-id>")
    yield settle


def access_turned_off():
    yield from (get(f"/v1/acl/{path}") for path in ("tokens", "policies", "policy/x", "token/self", "token/<unknown>"))
    yield from (put(f"/v1/acl/{path}", "{}") for path in ("bootstrap", "token", "policy/x"))


def commands():
    yield from map(Command, (
        "server members", "server members -verbose", "server force-leave nobody", "server join <other-join>", "node status",
        "operator raft list-peers", "operator raft list-peers -stale", "operator raft remove-peer -peer-id <unknown>",
        "operator autopilot set-config -max-trailing-logs 300", "operator autopilot get-config", "operator autopilot health",
        "operator api /v1/status/leader", "operator snapshot save saved.snap",
        "operator autopilot set-config -max-trailing-logs 400", "operator snapshot restore saved.snap"))
    yield settle
    yield get(CONFIG + "?after-a-restore")
    yield put(CONFIG, SETTINGS)
    yield settle


def first_tokens():
    for name, rules in POLICIES.items():
        yield policy(name, rules)
        yield put("/v1/acl/token", {"Name": name, "Type": "client", "Policies": [name]},
                  keeps={name: "SecretID", f"{name}-accessor": "AccessorID"})
    yield settle


def rights():
    for secret in (None, "<unknown>", "not-a-uuid", "<management>", *(f"<{name}>" for name in POLICIES)):
        token = {"X-Nomad-Token": secret}
        for path in READS + [f"/v1/acl/{path}" for path in (
                "tokens", "policies", "policy/operator-read", "token/self", "token/<operator-read-accessor>")]:
            yield get(path, token)
        yield Request("DELETE", f"{PEER}?id=<unknown>", None, token)
        for path, body in ((CONFIG, SETTINGS), (CONFIG, "{"), (TRANSFER + "?id=<leader-id>", None), (SNAPSHOT, "not an archive"),
                           (FORCE_LEAVE + "?node=nobody", None), (JOIN + "?address=<other-join>", None)):
            yield put(path, body, headers=token)
    yield get(RAFT, {"X-Nomad-Token": None, "Authorization": "Bearer <management>"})
    yield from (Request("GET", "/v1/status/leader", connection=kind) for kind in ("without TLS", "without a certificate"))


def policy(name, rules):
    return put(f"/v1/acl/policy/{name}", {"Name": name, "Rules": rules})


def tokens_and_policies():
    yield put("/v1/acl/bootstrap")
    yield from (get(f"/v1/acl/{path}") for path in (
        "policy/none", "token/<unknown>", "token/x", "tokens?prefix=00000000", "policies?prefix=operator",
        "policies?index=999999&wait=100ms", "tokens?per_page=1", "tokens?per_page=1&reverse=true", "tokens?global=true",
        "tokens?filter=x", "roles"))
    yield policy("a_b", POLICIES["node-read"])
    for rules in (
            "", "operator {", 'operator { policy = "x" }', 'namespace default { policy = "read" }',
            'Operator { Policy = "read" }', '{"operator":[{"policy":"read"}]}',
            'operator { capabilities = ["license-read", "keyring-rotate"] }',
            'operator { policy = "read" } operator { policy = "write" }', 'operator "x" { policy = "write" }',
            'namespace "default" { policy = "raed" }', 'operator { policy = "read" } x =', 'operator { polcy = "read" }'):
        yield policy("tried", rules)
    yield from (Request("DELETE", f"/v1/acl/{path}") for path in ("policy/tried", "policy/none", "token/<unknown>"))
    client = {"Type": "client", "Policies": ["node-read"]}
    for body in ("{", {"Type": "client"}, {"Type": "x"}, {"Type": "management", "Policies": ["node-read"]},
                 client | {"Roles": [{"Name": "x"}]}, client | {"AccessorID": "<unknown>"}):
        yield put("/v1/acl/token", body)
    for body in ({"Type": "management"}, {"Type": "client", "Policies": ["none"]}, client | {"ExpirationTTL": "8h"}):
        yield put("/v1/acl/token", body, keeps={"new": "SecretID", "new-accessor": "AccessorID"})
        yield put("/v1/acl/token", body | {"AccessorID": "<new-accessor>", "Name": "renamed"})
        yield put("/v1/acl/token/<new-accessor>", body | {"AccessorID": "<new-accessor>", "ExpirationTTL": "9h"})
        yield Request("DELETE", "/v1/acl/token/<new-accessor>")
        yield get("/v1/acl/token/<new-accessor>")
    yield settle


def access_commands():
    yield from map(Command, (
        "acl bootstrap", "acl policy apply -description text from-file policy.hcl", "acl policy info from-file",
        "acl policy list", "acl policy delete from-file", "acl token self -token <node-read>",
        "acl token info <node-read-accessor>",
        "acl token update -name node-read -type client -policy node-read <node-read-accessor>", "acl token list",
        "acl token delete <unknown>", "acl token create -name made -policy node-read -ttl 1h",
        "server members -token <node-read>", "operator raft list-peers -token <node-read>", "operator raft list-peers",
        "operator autopilot get-config -token <operator-read>", "operator snapshot save -token <snapshot-save> saved.snap"))
    yield settle


def lifetimes():
    """Only RaftSim creates the first two tokens, and only Nomad the last, so the lists differ afterwards."""
    yield from (put("/v1/acl/token", {"Type": "management", "ExpirationTTL": lifetime}) for lifetime in ("1s", "9000h"))
    yield put("/v1/acl/token", {"Type": "management", "TTL": "1h"})


def without_a_leader():
    yield from (get(path + query) for path in READS for query in ("", "?stale"))
    yield from (put(CONFIG, SETTINGS), Request("DELETE", PEER + "?id=<other-id>"), put(TRANSFER + "?id=<other-id>"),
                put(FORCE_LEAVE + "?node=nobody"))
    yield from map(Command, ("operator raft list-peers", "operator raft list-peers -stale", "operator autopilot get-config"))


def tokens_without_a_leader():
    for secret in ("<management>", "<operator-read>", "<unknown>", None):
        for path in (CONFIG, "/v1/agent/members", "/v1/acl/token/self", "/v1/acl/policies"):
            yield from (get(path + query, {"X-Nomad-Token": secret}) for query in ("", "?stale"))
    yield from (policy("late", POLICIES["node-read"]), put("/v1/acl/token", {"Type": "management"}))
