"""The requests and commands about variables. Each function works below its own path, which begins with the given root."""
import json
from itertools import product

from cases import Command, Request, get, policy, put, settle

ITEMS = {"Items": {"k": "v"}}
SPECIFICATIONS = {
    "spec.hcl": 'path = "from/hcl"\nitems {\n  a = "\\xc3\\xa9\\U0001F600${x\\ty}"\n  n = 1\n  b = <<-E\n    x\n   y\n  E\n}\n',
    "spec.json": '{"path":"from/json","ModifyIndex":0,"Items":{"a":"\\u0000<\\ud83d\\ude00>"}}',
    "value.txt": "\ufeffone\r\ntwo\x1b[0m\n"}


def var(path):
    return f"/v1/var/{path}"


def delete(path, **more):
    return Request("DELETE", var(path), **more)


def read_index(path):
    return Request("GET", var(path), keeps={"cas": "ModifyIndex"})


def lock(operation, path, holder, token="<management>", **members):
    """Nomad keeps its timers by the id of the lock, so each path needs ids of its own."""
    body = {"Lock": {"ID": f"{holder}-of-{path}"} | members.pop("Lock", {})} | members
    return put(var(f"{path}?lock-{operation}"), body, headers={} if token == "<management>" else {"X-Nomad-Token": token})


def beginning():
    """Nomad must first make its key, and RaftSim must learn that every server has variables."""
    def until_readable(cluster):
        cluster.wait_until("variables", lambda: cluster.send(cluster.roles["follower"], "GET", var("x")).status == "404")

    def until_writable(cluster):
        for name, text in SPECIFICATIONS.items():
            (cluster.folder / name).write_bytes(text.encode())
        write = cluster.roles["leader"], "PUT", var("first"), json.dumps(ITEMS)
        cluster.wait_until("a first write", lambda: cluster.send(*write).status == "200")

    yield from (until_readable, get(var("first")), get("/v1/vars"), until_writable, get(var("first")))


def writes(root):
    path = f"{root}/plain"
    for method, body in (("PUT", ITEMS), ("PUT", ITEMS), ("POST", {"Items": {"b": "2", "a": "1", "B": "", "": "x"}})):
        yield from (Request(method, var(path), json.dumps(body)), get(var(path)))
    yield put(var(path), ITEMS | {"Path": "other", "CreateIndex": 1, "ModifyIndex": 2, "CreateTime": 3, "ModifyTime": 4})
    yield from (put(var(path + "?pretty"), ITEMS), put(var(path + "?region=mars"), ITEMS), delete(path + "?region=mars"), settle)
    for query in ("pretty", "stale", "stale=maybe", "index=x", "wait=x", "per_page=x", "region=mars", "cas=x", "lock-acquire"):
        yield from (get(var(f"{path}?{query}")), get(f"/v1/vars?prefix={path}&{query}"))
    yield get(var(path), {"Origin": "http://other.example"})
    for method in ("HEAD", "PATCH", "OPTIONS", "DELETE", "PUT", "POST", "GET"):
        yield from (Request(method, other) for other in (var(path), var(""), "/v1/vars", "/v1/vars/"))
    yield from (delete(path), get(var(path)), put(var(path), ITEMS), get(var(path + "/")), get(var(path.upper())), delete(path))


def check_and_set(root):
    path = f"{root}/cas"
    for query in ("cas=1", "cas=0", "cas=0", "cas=1", "cas=18446744073709551615", "cas=18446744073709551616", "cas=-1", "cas=x",
                  "cas=%2B1", "cas=00", "cas=1&cas="):
        yield put(var(f"{path}?{query}"), {"Items": {"query": query}})
    yield from (read_index(path), put(var(path + "?cas=<cas>"), ITEMS), put(var(path + "?cas=<cas>"), ITEMS))
    yield from (delete(f"{path}?cas={index}") for index in ("0", "<cas>", "x", "-1"))
    yield read_index(path)
    yield from (delete(f"{path}?cas={index}") for index in ("<cas>", "<cas>", "0"))
    yield from (get(var(path)), put(var(path + "?cas=x"), "{}"), put(var("a.b?cas=x"), ITEMS))


def unknown_names(root):
    """Only Nomad carries these writes out, so the last deletion makes the clusters equal again."""
    path = f"{root}/unknown"
    yield from (put(var(f"{path}?{query}"), ITEMS) for query in ("CAS=1", "check-index=1", "cas=", "cas", "cas=1;", "lock-cas=1"))
    yield from (put(var(path), ITEMS | {"More": [1]}), delete(path + "?cas="), delete(path, body='{"cas":1}'), delete(path))


def bodies(root):
    path = var(f"{root}/body")
    for body in (
            '{"Items":{"a":null}}', '{"items":{"a":"1"}}', '{"Items":{"a":"1"}}x', '{"Items":{"a":"1","a":"2","A":"3"}}',
            '{"Items":{"a":"1"},"Lock":null}', '{"Items":{"é":"\\ud800 \\u0000 \\u2028 <&> \\ud83d\\ude00"}}'):
        yield from (put(path, body), get(path))
    yield from (put(path, body) for body in (
        "{", "[]", "null", "1", "{}", "\ufeff{}", '{"Items":{}}', '{"Items":null}', '{"Items":[]}', '{"Items":"x"}',
        '{"Items":{"a":1}}', '{"Items":{"a":true}}', '{"Items":{"a":{}}}'))
    yield from (put(path, '{"Items":{"a":"1"},' + member + "}") for member in (
        '"Items":null', '"ModifyIndex":"x"', '"ModifyIndex":-1', '"CreateIndex":1e3', '"CreateTime":1.5', '"Path":1', '"Lock":1',
        '"Lock":{"TTL":"15s"}', '"Lock":{"LockDelay":"1s"}', '"Lock":{"TTL":"x"}'))
    yield from (get(path), put(path, '{"Items":{"a":"1"},"Items":{"b":"2"}}'), put(path, ITEMS | {"ModifyTime": -1}))

    # The limit counts the bytes of keys and values, not their characters or their JSON.
    for items in ({"k": "x" * 65_535}, {"k": "x" * 65_536}, {"kk": "é" * 32_767}, {"k": "é" * 32_768}, {"k": "\x01" * 65_535},
                  {"a": "x" * 32_767, "b": "x" * 32_768}):
        yield put(path, {"Items": items})
    yield from (put(path + "?lock-acquire", {"Items": {"k": "x" * 65_536}}), delete(f"{root}/body"))


def paths():
    for path in ("a" * 128, "a" * 129, "A-z_0~9", "a.b", "a%20b", "a%2Fb", "%41", "a%25", "a%2541", "%C3%A9", "a%0A", "a*", "a+b",
                 "a/", "nomad", "nomad/", "nomad/x", "nomad/jobs", "nomad/jobs/a/b", "nomad/jobsx", "nomad/sentinel", "Nomad",
                 "nomad/job-templates", "nomad/job-templates/", "nomad/job-templates/a", "nomad/job-templates/a/b", "nomadic"):
        yield from (put(var(path), ITEMS), get(var(path)), delete(path))
    yield from (lock(operation, path, "a") for operation in ("acquire", "renew", "release") for path in ("a.b", "nomad"))


def lists(root):
    base = f"{root}/list"
    yield from (put(var(base + rest), ITEMS) for rest in ("/b", "/a/b", "/a", "/B", "/a-b", "/a~", "/a_", "/0", "", "s"))
    for prefix in ("", "/", "/a", "/a/", "/A", "/none", "/*", "%2Fa"):
        yield get(f"/v1/vars?prefix={base}{prefix}")
    for query in (
            "per_page=1", "per_page=7", "per_page=8", "per_page=9", "per_page=0", "per_page=-1", "per_page=2147483648",
            "reverse=true", "reverse=true&per_page=2", "reverse=x", "per_page=2&namespace=*", "filter=x",
            *(f"per_page=2&next_token={token}" for token in (
                f"default.{base}/a", f"default.{base}/a0", f"default.{base}/b", f"{base}/a", "default", "default.", "a", "z"))):
        yield get(f"/v1/vars?prefix={base}/&{query}")
    yield from map(get, ("/v1/vars", "/v1/vars?prefix=", f"/v1/vars?prefix=/{base}", "/v1/vars?namespace=*&per_page=3"))


def namespaces(root):
    path = f"{root}/space"
    for name in ("default", "", "*"):
        query = f"{path}?namespace={name}"
        yield from (put(var(query), ITEMS), put(var(path), ITEMS | {"Namespace": name}), get(var(query)), delete(query))
    yield put(var(path + "?namespace=other"), ITEMS | {"Namespace": "default"})
    yield from (get(var(path + "?namespace=other")), get("/v1/vars?namespace=other"), get(var(path + "?namespace=Default")))
    yield from (delete(path + "?namespace=other"), get(var(path)), put(var(path + "?namespace=*&lock-acquire"), "{}"))
    yield from (put(var(path + "?namespace=other"), ITEMS), delete(path + "?namespace=other"), delete(path))


def blocking(root):
    """A wait of 150 ms must pass in full, one of 20 s must not. The answer shows which it was."""
    path, other = f"{root}/block/a", f"{root}/block/b"
    listing = f"/v1/vars?prefix={root}/block/&"

    def waits(target, wait="20s", meanwhile=None):
        return Request("GET", f"{target}index=<cas>&wait={wait}", meanwhile=meanwhile)

    one = var(path + "?")
    yield from (put(var(path), ITEMS), read_index(path), waits(one, "150ms"), waits(listing, "150ms"))
    yield from (get(one + "index=1&wait=20s"), get(one + "index=0&wait=20s"), get(one + "index=999999&wait=150ms"))
    yield from (waits(one, "400ms", put(var(other), ITEMS)), waits(listing))
    for target, change in product((one, one + "stale&", listing), (put(var(path), ITEMS), delete(path))):
        yield from (put(var(path), ITEMS), read_index(path), settle, waits(target, meanwhile=change))
    yield from (put(var(other), ITEMS), read_index(other), waits(one, "150ms"), waits(one, meanwhile=put(var(path), ITEMS)))
    yield from (read_index(path), waits(one, meanwhile=lock("acquire", path, "a")))
    yield from (read_index(path), waits(one, "400ms", lock("renew", path, "a")), waits(one, meanwhile=lock("release", path, "a")))


def locks(root):
    path = f"{root}/lock"
    yield from (lock("renew", path, "a"), lock("release", path, "a"), put(var(path), ITEMS))
    yield from (lock("renew", path, "a"), lock("release", path, "a"))
    yield from (lock("acquire", path, "a", Lock={"TTL": "1h", "LockDelay": "90s"}), read_index(path))
    yield get(f"/v1/vars?prefix={path}")
    for holder in "ba":
        yield from (lock("acquire", path, holder, Lock={"TTL": "2h"}, **ITEMS), lock("renew", path, holder), read_index(path))
        for query in ("", "?cas=0", "?cas=1", "?cas=<cas>"):
            yield from (put(var(path + query), ITEMS), delete(path + query))
    yield from (lock("renew", path, "a", Lock={"TTL": "3h"}, Items={"x": "y"}), get(var(path)))

    # A write with the holder's id also sets the times of the lock.
    for holder in "ba":
        yield from (put(var(path), {"Items": {"by": holder}, "Lock": {"ID": f"{holder}-of-{path}"}}), get(var(path)))
    yield from (lock("release", path, "b"), lock("release", path, "a", **ITEMS), lock("release", path, "a", Items={}))
    for operation, body in product(("renew", "release"), ("{", "{}", '{"Lock":{}}', '{"Lock":{"ID":1}}')):
        yield put(var(f"{path}?lock-{operation}"), body)
    yield from (lock("release", path, "a"), get(var(path)), lock("release", path, "a"), lock("renew", path, "a"))
    yield from (lock("acquire", path, "b", Lock={"TTL": "1h"}), lock("release", path, "b"), get(var(path)), delete(path))


def lock_requests(root):
    path = f"{root}/request"
    for query in ("lock-acquire&lock-release", "lock-acquire&lock-renew&lock-release", "lock-acquire&cas=1", "lock-renew&cas=0"):
        yield put(var(f"{path}?{query}"), "{}")
    yield from (put(var(path + "?lock-acquire"), body) for body in (None, "{", "[]", '{"Lock":[]}'))
    ttls = ("10s", "9.999s", "24h", "24h0m0.000000001s", "-1s", "0", "", "1d", "15", 2e10, 15, None)
    delays = ("-1s", "1ns", "9000h", "x", 1.5e9)
    for times in ({}, {"ttl": "1m"}, *({"TTL": ttl} for ttl in ttls), *({"LockDelay": delay} for delay in delays)):
        yield from (lock("acquire", path, "a", Lock=times), lock("release", path, "a"))
    yield from (lock("acquire", path, "a", Lock={"TTL": True}), lock("acquire", path, "a"), lock("release", path, "a"))
    for query, body in (("lock-acquire", "{}"), ("lock-acquire=false", "null"), ("lock-acquire", '{"Lock":{"ID":""}}')):
        yield Request("POST", var(f"{path}?{query}"), body, keeps={"lock": "Lock.ID"})
        yield from (put(var(f"{path}?lock-{operation}"), '{"Lock":{"ID":"<lock>"}}') for operation in ("renew", "release"))
    yield from (put(var(path), ITEMS | {"Lock": {"ID": f"a-of-{path}"}}), lock("acquire", path, "b"), lock("release", path, "a"))
    yield delete(path)


def requests(root):
    for function in (writes, check_and_set, unknown_names, bodies, lists, namespaces, blocking, locks, lock_requests):
        yield from function(root)
    yield from paths()


def expiring_locks():
    """Both locks expire after twice their TTL. When the second is free, the first is still within its delay."""
    yield lock("acquire", "delayed", "a", Lock={"TTL": "10s", "LockDelay": "1h"}, **ITEMS)
    yield lock("acquire", "expired", "a", Lock={"TTL": "10s", "LockDelay": "500ms"}, **ITEMS)


def expired_locks():
    def until_free(cluster):
        cluster.wait_until("an expiry", lambda: "Lock" not in (cluster.read(cluster.roles["leader"], var("expired")) or ["Lock"]))

    yield until_free
    for path in ("delayed", "expired"):
        yield from (get(var(path)), lock("renew", path, "a"), put(var(path), ITEMS), lock("acquire", path, "b"))
        yield from (lock("release", path, "a"), lock("release", path, "b"))


def rule(path, *capabilities, namespace="default", more=""):
    block = f'variables {{ path "{path}" {{ capabilities = {json.dumps(capabilities)} }} }}'
    return f'namespace "{namespace}" {{ {more} {block} }}\n'


ALL = ("write", "read", "destroy")

# The policies of each token.
RULES = {
    **{right: [rule("acl/*", right)] for right in ("read", "list", "write", "destroy")},
    "exact": [rule("acl/a", *ALL)],
    "exact-wins": [rule("*", *ALL), rule("acl/a", "list")],
    "closest-wins": [rule("acl/*", *ALL) + rule("acl/a/*", "deny")],
    "inner-globs": [rule("*/b", "read") + rule("a*/a*", "write")],
    "tie": [rule("acl/a*", "write") + rule("*l/a/b", "list") + rule("acl/*b", "read") + rule("*cl/ab", "destroy")],
    "deny-in-a-rule": [rule("acl/*", "read", "deny", "write")],
    "deny-in-another-policy": [rule("acl/*", "read"), rule("acl/*", "deny")],
    "sum": [rule("acl/*", "list"), rule("acl/*", "destroy")],
    "no-capabilities": [rule("*", *ALL) + rule("acl/a")],
    "any-namespace": [rule("acl/a", *ALL, namespace="*") + rule("acl/a*", "list") + rule("acl/b", "read", namespace="d*t")],
    "other-namespace": [rule("*", *ALL, namespace="other")],
    "denied-namespace": [rule("acl/*", "read", more='policy = "deny"')],
    "writer-of-jobs": ['namespace "default" { policy = "write" }'],
    "operator": ['operator { policy = "write" }'],
    "json": ['{"namespace":{"default":{"variables":{"path":{'
             '"acl/a":{"capabilities":["read"]},"acl/b":{"capabilities":["write"]}}}}}}'],
}
GUARDED = ("acl/a", "acl/a/b", "acl/ab", "acl/b")


def tokens():
    for name, texts in RULES.items():
        names = [f"var-{name}-{number}" for number in range(len(texts))]
        yield from map(policy, names, texts)
        token = {"Name": f"var-{name}", "Type": "client", "Policies": names}
        yield put("/v1/acl/token", token, keeps={f"var-{name}": "SecretID"})
    for rules in (rule("", "read"), rule("/a", "read"), rule("a", "submit-job"), rule("a", "Read"), rule("a b.?", "read"),
                  'namespace "default" { variables { } }',
                  'namespace "default" { variables { path { capabilities = ["read"] } } }'):
        yield policy("var-tried", rules)
    yield settle


def rights(secrets):
    yield from (put(var(path), ITEMS) for path in GUARDED)
    for secret in secrets:
        token = {"X-Nomad-Token": secret}
        yield from (get(f"/v1/vars?{query}", token) for query in ("", "prefix=acl/a&per_page=1", "namespace=*&per_page=2"))

        # A conflict changes nothing, and shows both the right to write and that to read.
        for path in GUARDED:
            yield from (get(var(path), token), put(var(path + "?cas=1"), ITEMS, headers=token))
            yield delete(path + "?cas=1", headers=token)


def rights_to_locks(root):
    """Only a management token, and the caller that takes a lock, see its id."""
    path = f"acl/{root}"
    for secret in ("<var-write>", "<var-read>", None):
        token = {"X-Nomad-Token": secret}
        yield from (get(var("acl/none"), token), put(var("acl/a.b"), ITEMS, headers=token), put(var(path), "{}", headers=token))
        yield from (lock(operation, path, "a", secret, **items) for operation, items in (("acquire", ITEMS), ("renew", {})))
    reader, writer = ({"X-Nomad-Token": f"<var-{right}>"} for right in ("read", "write"))
    yield from (get(var(path), reader), get(f"/v1/vars?prefix={path}", reader), get(var(path)))
    yield from (put(var(path + "?cas=1"), ITEMS, headers=writer), put(var(path), ITEMS, headers=writer))
    yield put(var(path), ITEMS | {"Lock": {"ID": f"a-of-{path}"}}, headers=writer)
    yield from (lock("release", path, "a", secret) for secret in ("<var-read>", "<var-write>"))
    yield delete(path)


def commands(root, is_ours=False):
    """Nomad's command line. With is_ours, the clusters of RaftSim get that of RaftSim instead."""
    path = f"{root}/command"
    yield from (Command(f"var {line}", is_ours) for line in (
        f"put /{path}/ a=1 b=@value.txt c= 'd=\\@x=y'", f"put {path} a=2", f"put -force {path} @spec.hcl n=",
        f"put -force -out hcl {path} @spec.json", f"list -out table {path}", f"purge {path}", f"get {path}",
        f"lock -ttl 10s -delay 1s {path} echo held"))
    yield from (lock("acquire", path, "a", Lock={"TTL": "1h"}), Command(f"var lock -early-return {path} echo held", is_ours))


def shown_values():
    items = {"a": "<é&>\U0001F600\"\\", "long-key": "x\ny\t\x01\x7f\u2028\x85\xa0", "e": "", "v": "${x}"}
    yield put(var("shown"), {"Items": items})
    yield from (put(var("shown/plain"), ITEMS), put(var("shown/plain"), {"Items": {"b": " x ", "long": ""}}))
    yield from (lock("acquire", "shown/locked", "a", Lock={"TTL": "1h"}), settle)


# Both command lines must print the same bytes for these.
EQUAL_COMMANDS = [f"var {line}" for line in (
    "get shown", "get -out hcl shown", "get -item long-key shown", "get -out table shown/plain", "get shown/locked",
    "list shown", "list -out table -per-page 2 shown", "list -out terse -namespace * -page-token default.shown/m shown")]


def survivors():
    """For clusters that have been through restores and changes of the leader since shown_values."""
    yield from (get(var("shown")), get("/v1/vars?prefix=shown"), lock("renew", "shown/locked", "a"))


def without_a_leader():
    yield from map(get, (var("first"), var("first?stale"), "/v1/vars?prefix=first", "/v1/vars?prefix=first&stale"))
    yield from (put(var("first"), ITEMS), delete("first"), lock("acquire", "first", "a"), lock("renew", "first", "a"))
