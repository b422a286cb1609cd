"""Plays containers as processes. Each has a loopback address of its own in place of its name. See run."""
import base64
import contextlib
import http.client
import json
import os
import re
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import threading
import time
from pathlib import Path

PROGRAM, DOCKER_SCRIPT, *ENGINES = sys.argv[1:]
NETWORK = "127.46.0.1"
SERVICE = "127.46.0.2"
NO_DATA = b"has no data, and has found no cluster"
running = {}
ready = {}
hooks = []


def pod_of(file):
    return json.loads(Path(file).read_text())["spec"]["template"]["spec"]


def secret_of(name):
    data = json.loads(Path(f"secret-{name}.json").read_text())["data"]
    return {key: base64.b64decode(value).decode() for key, value in data.items()}


class Manifest:
    """The container of a StatefulSet, with its secrets mounted below the current directory."""

    def __init__(self, file):
        pod = pod_of(file)
        self.container = pod["containers"][0]
        for mount in self.container["volumeMounts"]:
            volume = next((volume for volume in pod["volumes"] if volume["name"] == mount["name"]), {})
            for key, text in secret_of(volume["secret"]["secretName"]).items() if "secret" in volume else ():
                path = Path(f".{mount['mountPath']}", key)
                path.parent.mkdir(exist_ok=True)
                path.unlink(missing_ok=True)
                path.write_text(text)
                path.chmod(volume["secret"]["defaultMode"])

    def variables(self, pod):
        def value_of(variable):
            if "value" in variable:
                return re.sub("^/", "./", variable["value"]).replace("127.0.0.1", f"{NETWORK}{pod}")
            key = variable["valueFrom"].get("secretKeyRef")
            return secret_of(key["name"])[key["key"]] if key else f"raftsim-{pod}"

        return os.environ | {variable["name"]: value_of(variable) for variable in self.container["env"]}


def send(pod, token, path, method="GET", body=None):
    """Returns the status and the body of the reply. Like the kubelet, it verifies no certificate."""
    link = http.client.HTTPSConnection(f"{NETWORK}{pod}", 4646, timeout=15, context=ssl._create_unverified_context())
    with contextlib.suppress(OSError), contextlib.closing(link):
        link.request(method, path, body, {"X-Nomad-Token": token} if token else {})
        reply = link.getresponse()
        return reply.status, reply.read()
    return None, None


def ask(pod, *request):
    """Returns the body of a reply with status 200."""
    status, body = send(pod, management_token, *request)
    return body if status == 200 else None


def passes(pod, probe):
    request = manifest.container[probe + "Probe"]["httpGet"]
    assert request["scheme"] == "HTTPS", f"the {probe} probe does not use TLS"
    status, body = send(pod, None, request["path"])
    assert status not in (400, 403), f"the {probe} probe is refused with {status}: {body}"
    if probe == "readiness":
        ready[pod] = status == 200
    return status == 200


def says_no_data(pod):
    return NO_DATA in (send(pod, None, "/ready")[1] or b"")


def wait_until(what, holds):
    end = time.monotonic() + 180
    while not holds():
        assert time.monotonic() < end and all(one.poll() is None for one in running.values()), f"never: {what}"
        time.sleep(0.2)
    print(what, flush=True)


def serve(listener):
    """The service: passes each connection to the pod with the highest number whose last readiness probe has passed."""
    def copy(source, target):
        with contextlib.suppress(OSError), source:
            while data := source.recv(65536):
                target.sendall(data)
            target.shutdown(socket.SHUT_RDWR)

    def connect(caller):
        with contextlib.suppress(OSError, StopIteration), caller:
            pod = next(pod for pod in sorted(running, reverse=True) if ready.get(pod))
            server = socket.create_connection((f"{NETWORK}{pod}", 4647))
            threading.Thread(target=copy, args=(server, caller), daemon=True).start()
            copy(caller, server)

    while True:
        threading.Thread(target=connect, args=listener.accept()[:1], daemon=True).start()


def start(line, *pods):
    for pod in pods:
        own = line.replace("$(POD)", f"raftsim-{pod}").replace("$n", str(pod)).replace("0.0.0.0", f"{NETWORK}{pod}")
        own = re.sub(r"(?:raftsim-|s)(\d)(?:\.raftsim-peers)?:", rf"{NETWORK}\1:", own)
        own = own.replace("=raftsim:", f"={SERVICE}:").replace("/data", f"volume{pod}").replace("/secrets", "secrets")
        with open(f"pod{pod}.log", "ab") as log:
            running[pod] = subprocess.Popen(
                [PROGRAM, *own.split()], env=manifest.variables(pod), stdout=log, stderr=log)


def execute(pod, line):
    """Runs raftsim in a pod, and returns its exit code and output."""
    done = subprocess.run(
        [PROGRAM, *line.replace(" /data", f" volume{pod}").split()], env=manifest.variables(pod), text=True,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    return done.returncode, done.stdout


def initialize(pod, line):
    exit_code, output = execute(pod, line)
    assert exit_code == 0, output


def stop(*pods, loses_volume=False):
    for pod in pods:
        ready[pod] = False
        process = running.pop(pod)
        process.terminate()
        assert process.wait() == 0
        if loses_volume:
            shutil.rmtree(f"volume{pod}")


def start_hook(pod):
    # The hook uses the service's name, which the certificate must have. Other hooks may read the file, so it is never truncated.
    with open("hosts", "r+") as hosts:
        hosts.write(f"127.0.0.1 localhost\n{NETWORK}{min(running)} raftsim\n")
    *shell, line = manifest.container["lifecycle"]["preStop"]["exec"]["command"]
    variables = manifest.variables(pod) | {"PROGRAM": PROGRAM}
    hooks.append(subprocess.Popen([*shell, line.replace("raftsim", 'exec "$PROGRAM"')], env=variables))
    return hooks[-1]


def run_pre_stop_hook(pod, exit_code=0):
    """The timeout is much shorter than the hook's own, so it fails if the hook holds the pod."""
    assert start_hook(pod).wait(timeout=180) == exit_code


def voters():
    reply = ask(max(running), "/v1/operator/raft/configuration")
    return reply and sum(server["Voter"] for server in json.loads(reply)["Servers"])


def settle(what):
    wait_until(what, lambda: all(passes(pod, "readiness") for pod in running) and voters() == len(running))


def play_concurrent_hooks(line):
    """As in a drain during a rollout, two hooks wait for the third pod."""
    stop(2)
    waiting = {pod: start_hook(pod) for pod in (0, 1)}
    start(line, 2)
    while waiting:
        wait_until("a hook releases its pod", lambda: any(hook.poll() is not None for hook in waiting.values()))
        (pod,) = [pod for pod, hook in waiting.items() if hook.poll() is not None]
        assert waiting.pop(pod).returncode == 0
        stop(pod)
        wait_until("writes continue", lambda: ask(2, "/v1/var/other", "PUT", '{"Items":{"k":"v"}}'))
        assert all(hook.poll() is None for hook in waiting.values()), "two voters were released at once"
        start(line, pod)
    settle("both pods are replaced")


def play_hung_majority():
    """A failed probe cuts the hook short. After a deletion, the hook must end by itself."""
    assert all(manifest.container[probe]["terminationGracePeriodSeconds"] <= 30 for probe in ("startupProbe", "livenessProbe"))
    for pod in (1, 2):
        running[pod].send_signal(signal.SIGSTOP)
    run_pre_stop_hook(1, exit_code=1)
    for pod in (1, 2):
        running[pod].send_signal(signal.SIGCONT)
    settle("no hook holds a hung majority")


def play_dead_server(line):
    """Only the hook's second address responds."""
    stop(2)
    wait_until("two pods remain", lambda: ask(0, "/v1/var/other", "PUT", '{"Items":{"k":"v"}}'))
    run_pre_stop_hook(2)
    start(line, 2)
    settle("the hook of a dead server asks the service")


def require_refusal(pod, token):
    assert send(pod, token, "/v1/var/refused", "PUT", '{"Items":{"k":"v"}}')[0] == 403


def play_set(line):
    start(line, 0)
    wait_until("a lone pod is alive", lambda: passes(0, "startup") and passes(0, "liveness"))
    assert not passes(0, "readiness")

    # A server that has never had a leader cannot check the hook's token. The hook then gives up.
    run_pre_stop_hook(0, exit_code=1)
    start(line, 1, 2)
    wait_until("empty pods say what they wait for", lambda: all(map(says_no_data, running)))
    exit_code, output = execute(0, "status")
    assert exit_code == 3 and NO_DATA.decode() in output, output
    initialize(0, "storage init --data-dir /data/raft")
    settle("three pods form a cluster")
    require_refusal(0, None)
    require_refusal(0, manifest.variables(0)["NOMAD_TOKEN"])
    wait_until("it stores a value", lambda: ask(0, "/v1/var/kept", "PUT", '{"Items":{"k":"v"}}'))
    play_dead_server(line)
    play_concurrent_hooks(line)
    play_hung_majority()
    stop(0, loses_volume=True)
    start(line, 0)
    settle("a lost volume is replaced")
    start(line, 3, 4, 5)
    settle("it grows")
    for pod in sorted(running, reverse=True):
        run_pre_stop_hook(pod)
        stop(pod)
        start(line, pod)
        settle(f"pod {pod} is updated")
    for pod in (0, 1, 2):
        run_pre_stop_hook(pod)
        stop(pod, loses_volume=True)
        settle(f"pod {pod} is forgotten")
    start(line, 0, 1, 2)
    settle("empty founders join, and form no second cluster")
    assert all(ask(pod, "/v1/var/kept?stale") for pod in running)


def play_containers():
    """Starts the servers of examples/docker, and returns their management token."""
    script = Path(DOCKER_SCRIPT).read_text()
    line = re.search(r"server --name.*?(?=\ndone)", script, re.DOTALL)[0]
    start(line.replace("\\\n", ""), 1, 2, 3)
    initialize(1, re.search(r"docker exec s1 raftsim (storage init .*)", script)[1])
    wait_until("the containers are ready", lambda: all(passes(pod, "readiness") for pod in running))
    require_refusal(1, None)
    variables = manifest.variables(1) | {"NOMAD_TOKEN": ""}
    output = subprocess.check_output([PROGRAM, "acl", "bootstrap"], env=variables, text=True)
    return re.search(r"Secret ID\s*= (\S+)", output)[1]


def play_job():
    job = json.loads(Path("job.json").read_text())["spec"]
    assert job["backoffLimitPerIndex"] > 0 and job["podFailurePolicy"]["rules"], "a lost shard would not run again"
    line = " ".join(pod_of("job.json")["containers"][0]["args"])
    line = line.replace("$(JOB_COMPLETION_INDEX)", "0").replace("/results/", "")
    subprocess.run([PROGRAM, *re.sub(r"1\.\.\d+", "1..20", line).split()], check=True)
    assert Path("0.json").exists()


signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
threading.Thread(target=serve, args=[socket.create_server((SERVICE, 4647))], daemon=True).start()
try:
    manifest = Manifest("set.json")
    management_token = Path("operator/management.token").read_text()
    for engine in ENGINES:
        print(f"{engine}:", flush=True)
        play_set(" ".join([*manifest.container["args"], "--engine", engine]))
        stop(*running, loses_volume=True)
    management_token = play_containers()
    settle("the example for Docker forms a cluster")
    play_job()
finally:
    for left in [*running.values(), *hooks]:
        left.kill()
