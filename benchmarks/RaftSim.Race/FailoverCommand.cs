using System.CommandLine;
using System.ComponentModel;

namespace RaftSim.Race;

/// <summary>The command that compares the failover times of both engines and etcd.</summary>
internal static class FailoverCommand
{
    // The first failovers of a cluster include the just-in-time compilation of an election, and of a leader's code.
    private const int ColdTurns = 2;

    // Lets a member that has returned catch up, and its peers reconnect to it.
    private static readonly TimeSpan _settlingTime = TimeSpan.FromSeconds(1);

    public static Command Create()
    {
        Option<int> turns = Program.Positive("--turns", "How often each cluster loses its leader after the two cold turns", 7);
        Option<string> etcd = new("--etcd") { Description = "The program of etcd", DefaultValueFactory = _ => "etcd" };
        Option<bool> cut = new("--cut")
        {
            Description = "Cuts the leader's link instead. Needs Linux and iproute2, and runs under unshare -rn",
        };
        Command command = new("failover", "Kills and freezes the leaders of three and five servers. Needs Linux or macOS.")
        {
            turns, etcd, cut,
        };
        command.Validators.Add(result =>
        {
            if (result.GetValue(cut) && !MemberNetwork.IsIsolated)
            {
                result.AddError($"{cut.Name} needs an empty network namespace: on Linux, start this program with unshare -rn.");
            }
        });
        command.SetAction((parsed, cancellation) =>
            RunAsync(parsed.GetValue(turns), parsed.GetValue(etcd)!, parsed.GetValue(cut), cancellation));
        return command;
    }

    private static async Task<int> RunAsync(int turns, string etcd, bool cutsLinks, CancellationToken cancellation)
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("raftsim-failover-");
        Benchmarks.BenchmarkDirectory.WarnIfInMemory(directory.FullName);
        try
        {
            LeaderFailure[] failures = cutsLinks ? [LeaderFailure.Disconnected] : [LeaderFailure.Silent, LeaderFailure.Killed];
            foreach (LeaderFailure failure in failures)
            {
                foreach (int servers in (int[])[3, 5])
                {
                    string data = directory.CreateSubdirectory($"{failure}-{servers}").FullName;
                    await CompareAsync(failure, servers, turns, etcd, data, cancellation);
                }
            }

            return 0;
        }
        catch (Win32Exception)
        {
            await Console.Error.WriteLineAsync($"{etcd} cannot be started. On Debian: apt install etcd-server", cancellation);
            return 1;
        }
        catch (Exception) when (cancellation.IsCancellationRequested)
        {
            return 130;
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    // Each kind of failure gets new clusters, because a failover can change the election timeouts of later ones.
    private static async Task CompareAsync(
        LeaderFailure failure, int servers, int turns, string etcd, string data, CancellationToken cancellation)
    {
        byte[] key = WriteRace.Key;
        byte[] value = WriteRace.Value;
        await using RaftSimCluster builtin = new("builtin", null, data, key, value, null, servers, await CreateNetworkAsync());
        await using RaftSimCluster dotNext = new("dotnext", null, data, key, value, null, servers, await CreateNetworkAsync())
        {
            UsesDotNext = true,
        };
        await using EtcdCluster reference = new(etcd, data, key, value, servers, await CreateNetworkAsync());
        ICluster[] clusters = [builtin, dotNext, reference];
        await using CancellationTokenRegistration end = cancellation.Register(() => Program.KillAll(clusters));
        foreach (ICluster cluster in clusters)
        {
            await cluster.StartAsync();
        }

        Report report = new(Console.Out);
        report.PrintFailovers("cold turns", failure, await MeasureAsync(clusters, failure, ColdTurns, cancellation), clusters);
        report.PrintFailovers("later turns", failure, await MeasureAsync(clusters, failure, turns, cancellation), clusters);

        async Task<MemberNetwork?> CreateNetworkAsync() =>
            failure == LeaderFailure.Disconnected ? await MemberNetwork.CreateAsync(servers) : null;
    }

    private static async Task<RaceResult> MeasureAsync(
        ICluster[] clusters, LeaderFailure failure, int turns, CancellationToken cancellation)
    {
        RaceResult result = new();
        for (int turn = 0; turn < turns; turn++)
        {
            foreach (ICluster cluster in clusters)
            {
                await Task.Delay(_settlingTime, cancellation);
                result.AddFailOver(cluster.Name, await Failover.MeasureAsync(cluster, failure));
            }
        }

        return result;
    }
}
