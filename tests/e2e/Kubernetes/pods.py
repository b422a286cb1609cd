"""Plays containers as processes. Each has a loopback address of its own in place of its name. See run."""
import contextlib
import http.client
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path

PROGRAM, DOCKERFILE, *ENGINES = sys.argv[1:]
NETWORK = "127.46.0.1"
SERVICE = "127.46.0.2"
running = {}
hooks = []


def container_of(file):
    return json.loads(Path(file).read_text())["spec"]["template"]["spec"]["containers"][0]


POD = container_of("set.json")


def ask(pod, path, method="GET", body=None):
    """Returns the body of a reply with status 200."""
    with contextlib.suppress(OSError), contextlib.closing(http.client.HTTPConnection(f"{NETWORK}{pod}", 4646, 15)) as link:
        link.request(method, path, body)
        reply = link.getresponse()
        return reply.read() if reply.status == 200 else None


def passes(pod, probe):
    return ask(pod, POD[probe + "Probe"]["httpGet"]["path"])


def wait_until(what, holds):
    end = time.monotonic() + 180
    while not holds():
        assert time.monotonic() < end and all(one.poll() is None for one in running.values()), f"never: {what}"
        time.sleep(0.2)
    print(what, flush=True)


def serve(listener):
    """The service: passes each connection to the ready pod with the highest number."""
    def copy(source, target):
        with contextlib.suppress(OSError), source:
            while data := source.recv(65536):
                target.sendall(data)
            target.shutdown(socket.SHUT_RDWR)

    def connect(caller):
        with contextlib.suppress(OSError, StopIteration), caller:
            pod = next(pod for pod in sorted(running, reverse=True) if passes(pod, "readiness"))
            server = socket.create_connection((f"{NETWORK}{pod}", 4647))
            threading.Thread(target=copy, args=(server, caller), daemon=True).start()
            copy(caller, server)

    while True:
        threading.Thread(target=connect, args=listener.accept()[:1], daemon=True).start()


def start(line, *pods):
    for pod in pods:
        own = line.replace("$(POD)", f"raftsim-{pod}").replace("$n", str(pod)).replace("0.0.0.0", f"{NETWORK}{pod}")
        own = re.sub(r"(?:raftsim-|s)(\d)(?:\.raftsim-peers)?:", rf"{NETWORK}\1:", own)
        own = own.replace("=raftsim:", f"={SERVICE}:").replace("/data", f"volume{pod}")
        with open(f"pod{pod}.log", "ab") as log:
            running[pod] = subprocess.Popen(["dotnet", PROGRAM, *own.split()], stdout=log, stderr=log)


def stop(*pods, loses_volume=False):
    for pod in pods:
        process = running.pop(pod)
        process.terminate()
        assert process.wait() == 0
        if loses_volume:
            shutil.rmtree(f"volume{pod}")


def start_hook(pod):
    *shell, line = POD["lifecycle"]["preStop"]["exec"]["command"]
    addresses = next(variable["value"] for variable in POD["env"] if variable["name"] == "NOMAD_ADDR")
    addresses = addresses.replace("127.0.0.1", f"{NETWORK}{pod}").replace("//raftsim:", f"//{NETWORK}{min(running)}:")
    variables = os.environ | {"POD": f"raftsim-{pod}", "NOMAD_ADDR": addresses, "PROGRAM": PROGRAM}
    hooks.append(subprocess.Popen([*shell, line.replace("raftsim", 'exec dotnet "$PROGRAM"')], env=variables))
    return hooks[-1]


def run_pre_stop_hook(pod, exit_code=0):
    """The timeout is much shorter than the hook's own, so it fails if the hook holds the pod."""
    assert start_hook(pod).wait(timeout=120) == exit_code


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
    assert all(POD[probe]["terminationGracePeriodSeconds"] <= 30 for probe in ("startupProbe", "livenessProbe"))
    for pod in (1, 2):
        running[pod].send_signal(signal.SIGSTOP)
    run_pre_stop_hook(1, exit_code=1)
    for pod in (1, 2):
        running[pod].send_signal(signal.SIGCONT)
    settle("no hook holds a hung majority")


def play_set(line):
    start(line, 0)
    wait_until("a lone pod is alive", lambda: passes(0, "startup") and passes(0, "liveness"))
    assert not passes(0, "readiness")
    run_pre_stop_hook(0)
    start(line, 1, 2)
    settle("three pods form a cluster")
    wait_until("it stores a value", lambda: ask(0, "/v1/var/kept", "PUT", '{"Items":{"k":"v"}}'))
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


def play_job():
    line = " ".join(container_of("job.json")["args"]).replace("$(JOB_COMPLETION_INDEX)", "0").replace("/results/", "")
    subprocess.run(["dotnet", PROGRAM, *re.sub(r"1\.\.\d+", "1..20", line).split()], check=True)
    assert Path("0.json").exists()


signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
threading.Thread(target=serve, args=[socket.create_server((SERVICE, 4647))], daemon=True).start()
try:
    for engine in ENGINES:
        play_set(" ".join([*POD["args"], "--engine", engine]))
        stop(*running, loses_volume=True)
    start(re.search(r"server --name[^;]*", Path(DOCKERFILE).read_text())[0], 1, 2, 3)
    settle("the example of the Dockerfile forms a cluster")
    play_job()
finally:
    for left in [*running.values(), *hooks]:
        left.kill()
