"""Lets RaftSim and Nomad take turns at the same work, and prints medians. By default: requests, a command, and memory."""
from __future__ import annotations

import argparse
import signal
import sys
from pathlib import Path
from typing import TypeVar

from catch_up import race_catch_up
from contestants import Setup
from failover import CUT, EXIT, FREEZE, Failure, race_failovers
from judge import make_certificates
from load import VALUE_BYTES_MIN, Workload
from network import prepare_namespace
from operations import Row, race_operations, rows_of
from starts import race_cold, race_starts
from waiters import race_waiters

Titled = TypeVar("Titled", Row, Failure)


def positive(text: str) -> int:
    if int(text) <= 0:
        raise argparse.ArgumentTypeError("must be above 0")
    return int(text)


def build(text: str) -> Path:
    if not Path(text).is_file():
        raise argparse.ArgumentTypeError(f"{text} is no file")
    return Path(text).resolve()


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser("benchmarks/nomad/run", description=__doc__, allow_abbrev=False)
    parser.add_argument("nomad", help=argparse.SUPPRESS)
    parser.add_argument("work", type=Path, help=argparse.SUPPRESS)
    add = parser.add_argument
    add("--program", type=build, metavar="PATH", help="the raftsim to race (default: a newly published native file)")
    add("--against", type=build, metavar="PATH", action="append", default=[], help="adds an executable or a raftsim.dll")
    add("--turns", type=positive, metavar="N", default=5, help="how often each cluster is measured (default: 5)")
    add("--seconds", type=positive, metavar="N", default=1, help="the time of one measurement of a warm cluster (default: 1)")
    add("--only", metavar="TEXT", action="append", help="selects the rows with this text in their title; can be repeated")
    add("--servers", type=int, choices=(3, 5), default=3, help="the size of each cluster (default: 3)")
    add("--variables", type=positive, metavar="N", help="their number (default: 10,000, and 100,000 with --catch-up)")
    add("--value-bytes", type=positive, metavar="N", default=256, help="the size of a variable's value (default: 256)")
    add("--secure", action="store_true", help="TLS on all ports, and a token with a policy")
    add("--tokens", type=positive, metavar="N", default=1, help="with --secure: how many tokens the requests use (default: 1)")
    add("--rules", type=positive, metavar="N", default=1, help="with --secure: the rules for paths in the policy (default: 1)")
    add("--follower", action="store_true", help="sends the requests to a follower instead of the leader")
    add = parser.add_argument_group("other races").add_mutually_exclusive_group().add_argument
    add("--catch-up", action="store_true", help="times a new, empty follower until it has applied the leader's index")
    add("--failover", action="store_true", help="times the next write after the leader's SIGKILL or SIGSTOP; needs etcd")
    add("--cut", action="store_true", help="the same after a cut of its link; also needs iproute2 and user namespaces")
    add("--start", action="store_true", help="times new clusters until they are healthy")
    add("--cold", action="store_true", help="compares their first seconds of load with their warm speed")
    add("--waiters", type=positive, metavar="N", help="compares puts with and without N blocking queries; opens about 4 N files")
    options = parser.parse_args()
    if options.value_bytes < VALUE_BYTES_MIN:
        parser.error(f"--value-bytes must be at least {VALUE_BYTES_MIN}")
    if options.secure and (options.failover or options.cut or options.start or options.waiters):
        parser.error("--secure cannot be combined with --failover, --cut, --start or --waiters")
    if not options.secure and max(options.tokens, options.rules) > 1:
        parser.error("--tokens and --rules need --secure")
    if options.follower and (options.failover or options.cut or options.start or options.waiters or options.catch_up):
        parser.error("--follower cannot be combined with --failover, --cut, --start, --waiters or --catch-up")
    return options


def select(rows: list[Titled], texts: list[str] | None) -> list[Titled]:
    for text in texts or ():
        if not any(text in row.title for row in rows):
            sys.exit("\n  ".join([f'--only "{text}" matches none of these rows:', *(row.title for row in rows)]))
    return [row for row in rows if not texts or any(text in row.title for text in texts)]


def main(options: argparse.Namespace) -> None:
    certificates = make_certificates(options.nomad, options.work / "certificates") if options.secure else None
    setup = Setup(
        options.nomad, [options.program, *options.against], options.work, certificates, options.servers,
        target="follower" if options.follower else "leader", tokens=options.tokens, rules=options.rules)
    workload = Workload(options.variables or (100_000 if options.catch_up else 10_000), options.value_bytes)
    if options.catch_up:
        race_catch_up(setup, workload, options.turns)
    elif options.failover:
        race_failovers(setup, select([EXIT, FREEZE], options.only), options.turns)
    elif options.cut:
        prepare_namespace()
        race_failovers(setup, [CUT], options.turns)
    elif options.start:
        race_starts(setup, options.turns)
    elif options.cold:
        race_cold(setup, workload, options.turns)
    elif options.waiters:
        race_waiters(setup, workload, options.waiters, options.turns)
    else:
        race_operations(setup, workload, select(rows_of(workload, options.seconds), options.only), options.turns)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    main(parse_options())
