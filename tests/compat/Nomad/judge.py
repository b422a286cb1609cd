"""judge.py NOMAD RAFTSIM_DLL FOLDER: runs the comparison. The script "run" beside it finds the arguments."""
import json
import os
import re
import shlex
import signal
import subprocess
import sys
import threading
import time
import traceback
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from functools import reduce
from itertools import chain
from pathlib import Path

import cases
import variables
from clusters import ENVIRONMENT, MANAGEMENT, POLL_SECONDS, NomadCluster, RaftSimCluster
from compare import differences
from deliberate import PAGE, Table
from tracing import rewrite_output

ENGINES = ("builtin", "dotnext")


class Verdict:
    """Counts the answers of our clusters, and keeps the differences that are not deliberate."""

    def __init__(self):
        self.table, self.counts, self.wrong = Table(), Counter(), defaultdict(list)
        self.lock = threading.Lock()

    def add(self, case, where, found):
        wrong = [difference for difference in found if not self.table.covers(case, *difference)]
        with self.lock:
            self.counts["different" if wrong else "deliberate" if found else "equal"] += 1
            for difference in dict.fromkeys(wrong):
                self.wrong[difference].append(f"{case[:200]}   ({where})")

    def report(self, is_whole):
        for (nomad, ours), places in self.wrong.items():
            print(f"Nomad:   {nomad[:400]}\nRaftSim: {ours[:400]}")
            print(f"    {places[0]}" + (f" and {len(places) - 1} more" if len(places) > 1 else ""))
        unused = self.table.unused() if is_whole else []
        for pattern in unused:
            print(f"{PAGE.name}: no difference matches {pattern}")
        print(f"Of {sum(self.counts.values())} answers, {self.counts['equal']} are equal to Nomad's, "
              f"{self.counts['deliberate']} differ on purpose and {self.counts['different']} differ otherwise"
              + ("" if is_whole else ". The comparison broke off: see above"))
        return is_whole and not self.wrong and not unused


class Trial:
    """One cluster of Nomad and one of each engine, which all get the same cases."""

    def __init__(self, folder, nomad, program, certificates, verdict):
        self.verdict, self.program = verdict, program
        self.clusters = [NomadCluster("Nomad", folder / "nomad", nomad, certificates)]
        self.clusters += [RaftSimCluster(engine, folder / engine, nomad, certificates, program) for engine in ENGINES]

    def run(self, steps):
        """Returns whether it came to the end."""
        try:
            self.each(lambda cluster: cluster.start())
            steps(self)
            return True
        except Exception:
            print(*(cluster.logs() for cluster in self.clusters), traceback.format_exc(), sep="\n", file=sys.stderr)
            return False
        finally:
            self.stop()

    def stop(self):
        for cluster in self.clusters:
            cluster.kill(cluster.servers)

    def each(self, action):
        with ThreadPoolExecutor(len(self.clusters)) as pool:
            return list(pool.map(action, self.clusters))

    def in_turn(self, role, sequence):
        sequence = list(sequence)
        results = self.each(lambda cluster: [ask(cluster, role, case) for case in sequence])
        self.judge(sequence, results, role)

    def at_once(self, role, sequence, circumstance="", threads=8):
        """For cases that do not depend on each other."""
        def ask_all(cluster):
            with ThreadPoolExecutor(threads) as pool:
                return list(pool.map(lambda case: ask(cluster, role, case), sequence))

        sequence = list(sequence)
        self.judge(sequence, self.each(ask_all), role, circumstance)

    def without_a_leader(self, sequence):
        """Most cases wait some seconds for a leader, so all wait together."""
        self.each(lambda cluster: cluster.lose_leader())
        self.at_once("follower", sequence, " without a leader", threads=64)

    def beside_nomad(self, lines):
        """Both command lines ask the same cluster, and must print the same bytes. Each cluster gets a part of the lines."""
        def compare(cluster):
            for line in lines[self.clusters.index(cluster)::len(self.clusters)]:
                answers = [cluster.run(cluster.roles["follower"], line.split(), program) for program in (None, self.program)]
                texts = tuple(f"{answer.status} {answer.body!r}" for answer in answers)
                self.verdict.add(f"raftsim {line}", f"{cluster.name}, follower", [texts] if texts[0] != texts[1] else [])

        self.each(compare)

    def exchange_archives(self):
        """Each product refuses the archives of the other, and stays as it was."""
        def restore(cluster, source, refusal):
            archive = source.send(source.roles["leader"], "GET", cases.SNAPSHOT).body
            answer = cluster.send(cluster.roles["leader"], "PUT", cases.SNAPSHOT, archive)
            if answer.status != "500" or refusal not in answer.body.decode():
                raise AssertionError(f"{cluster.name} got an archive of {source.name}: {answer}")
            cluster.settle()

        nomad = self.clusters[0]
        for ours in self.clusters[1:]:
            restore(nomad, ours, "failed to decode snapshot metadata")
            restore(ours, nomad, "it is a Nomad archive")

    def judge(self, sequence, results, role, circumstance=""):
        for cluster, answers in zip(self.clusters[1:], results[1:]):
            for case, nomad, ours in zip(sequence, results[0], answers):
                if not callable(case):
                    found = differences(nomad[0], ours[0], nomad[1], ours[1])
                    if circumstance:
                        # Whether a server has noticed the deaths yet depends on the moment.
                        found = [difference for difference in found if not difference[0].startswith(".Members[].Status=")]
                    self.verdict.add(f"{case}{circumstance}", f"{cluster.name}, {role}", found)
        self.each(lambda cluster: cluster.check_processes())


def ask(cluster, role, case):
    """Returns the answer, and the names that were valid for it."""
    if callable(case):
        return case(cluster)
    names = cluster.names() | {"other-join": cluster.join_address(cluster.roles["other"])}

    def fill(text):
        return text and re.sub(r"<([a-z-]+)>", lambda match: names[match[1]], text)

    def send(request, server):
        headers = {name: fill(value) for name, value in request.headers.items()}
        body = request.body and fill(request.body).encode()

        # RaftSim saves only a few archives at the same time.
        with cluster.saving if request.path.startswith(cases.SNAPSHOT) else nullcontext():
            return cluster.send(server, request.method, fill(request.path), body, headers, request.connection)

    if isinstance(case, cases.Command):
        answer = run_command(cluster, role, case, fill(case.line))
    else:
        # The answer is the same if the write comes before the request, so the delay only makes the wait likely.
        writer = threading.Timer(0.1, send, (case.meanwhile, cluster.roles["other"]))
        if case.meanwhile:
            writer.start()
        start = time.monotonic()
        answer = send(case, cluster.roles[role])
        seconds = time.monotonic() - start
        if case.meanwhile:
            writer.join()
        if answer.status == "200":
            cluster.values |= {
                name: str(reduce(dict.get, member.split("."), answer.json())) for name, member in case.keeps.items()}
        if case.path.startswith("/v1/var"):
            cluster.trace.rewrite(answer)
            if wait := re.search(r"wait=(\d+)(m?)s", case.path):
                answer.headers["Waited"] = str(seconds >= 0.9 * int(wait[1]) / (1000 if wait[2] else 1))

    # An index is a small number, which also appears by chance.
    return answer, {name: value for name, value in cluster.names().items() if name != "cas"}


def run_command(cluster, role, case, line):
    if " save " in line:
        (cluster.folder / "saved.snap").unlink(missing_ok=True)
    answer = cluster.run(cluster.roles[role], shlex.split(line), cluster.program if case.is_ours else None)
    if line.startswith("var "):
        rewrite_output(answer)
    if case.is_ours and answer.status != "exit 0":
        answer.body = b""
    return answer


def compare_variables(trial):
    trial.in_turn("follower", variables.beginning())
    for role in ("leader", "follower"):
        trial.in_turn(role, variables.requests(f"by-{role}"))
    trial.in_turn("leader", variables.commands("by-nomad"))
    trial.in_turn("follower", chain(variables.commands("by-raftsim", is_ours=True), variables.shown_values()))
    trial.beside_nomad(variables.EQUAL_COMMANDS)


def compare_rights_to_variables(trial):
    trial.in_turn("follower", variables.tokens())
    trial.in_turn("follower", variables.rights([None, "<unknown>", *(f"<var-{name}>" for name in variables.RULES)]))
    trial.in_turn("leader", variables.rights([None, "<var-closest-wins>", "<var-write>"]))
    for role in ("leader", "follower"):
        trial.in_turn(role, variables.rights_to_locks(f"by-{role}"))
    trial.in_turn("follower", chain(variables.commands("by-nomad"), variables.expired_locks()))


def open_clusters(trial):
    trial.each(lambda cluster: cluster.settle())
    compare_variables(trial)
    for role, transfer in (("leader", cases.transfer), ("follower", cases.transfer_by_command)):
        trial.at_once(role, chain(cases.joins(), cases.reads(), cases.wrong_methods_and_paths(), cases.access_turned_off()))
        trial.in_turn(role, chain(cases.settings(), cases.membership(), cases.commands(), transfer()))
        trial.in_turn(role, cases.bad_health())
    trial.exchange_archives()
    trial.in_turn("follower", variables.survivors())
    trial.without_a_leader(chain(cases.without_a_leader(), variables.without_a_leader()))


def secured_clusters(trial):
    def prepare(cluster):
        first = cluster.servers[0]
        (cluster.folder / "policy.hcl").write_text(cases.POLICIES["node-read"])

        # A reply can be lost while the cluster forms, so success shows in the token itself.
        def has_token():
            cluster.send(first, "POST", "/v1/acl/bootstrap", json.dumps({"BootstrapSecret": MANAGEMENT}), seconds=POLL_SECONDS)
            return cluster.read(first, "/v1/acl/tokens")

        cluster.wait_until("the first token", has_token)
        cluster.settle()

    trial.each(prepare)
    trial.in_turn("follower", chain(cases.first_tokens(), variables.beginning(), variables.expiring_locks()))
    for role in ("leader", "follower"):
        trial.at_once(role, cases.rights())
        trial.in_turn(role, chain(cases.tokens_and_policies(), cases.access_commands()))
    compare_rights_to_variables(trial)
    trial.in_turn("follower", cases.lifetimes())
    trial.each(lambda cluster: cluster.kill([cluster.roles["other"]]))
    trial.in_turn("follower", [cases.Command("operator raft remove-peer -peer-id <other-id>")])
    trial.without_a_leader(cases.tokens_without_a_leader())


def make_certificates(nomad, folder):
    folder.mkdir()
    for arguments in ("ca create", "cert create -server", "cert create -cli"):
        subprocess.run([nomad, "tls", *arguments.split()], cwd=folder, env=ENVIRONMENT, capture_output=True, check=True)
    return folder


def main(nomad, program, folder):
    verdict = Verdict()
    trials = [
        Trial(folder / "open", nomad, program, None, verdict),
        Trial(folder / "secured", nomad, program, make_certificates(nomad, folder / "certificates"), verdict)]

    def interrupt(*_):
        for trial in trials:
            trial.stop()
        os._exit(1)

    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, interrupt)

    # Both run together, because each spends much of its time waiting for elections.
    with ThreadPoolExecutor() as pool:
        is_whole = all(list(pool.map(Trial.run, trials, (open_clusters, secured_clusters))))
    return 0 if verdict.report(is_whole) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], sys.argv[2], Path(sys.argv[3])))
