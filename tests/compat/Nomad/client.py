"""Runs the tests of the .NET client against three servers of the real Nomad. See run."""
import signal
import subprocess
import sys

from clusters import ENVIRONMENT, NomadCluster

nomad, tests, folder = sys.argv[1:]
signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
cluster = NomadCluster("nomad", f"{folder}/client", nomad, None)
try:
    cluster.start()
    cluster.settle()
    servers = ",".join(f"http://127.0.0.1:{one.http}=127.0.0.1:{one.raft}={one.process.pid}" for one in cluster.servers)
    sys.exit(subprocess.call(
        ["dotnet", "test", tests, "--filter", "LiveClientTests", "--", "RunConfiguration.TreatNoTestsAsError=true"],
        env=ENVIRONMENT | {"TESTED_NOMAD": servers}))
finally:
    cluster.kill(cluster.servers)
