using System.CommandLine;
using System.ComponentModel;

namespace RaftSim.Race;

/// <summary>The command that compares the failover times of both engines and etcd.</summary>
internal static class FailoverCommand
{
    // Lets a member that has returned catch up, and its peers reconnect to it.
    private static readonly TimeSpan _settlingTime = TimeSpan.FromSeconds(1);

    public static Command Create()
    {
        Option<int> turns = Program.Positive("--turns", "How often each cluster loses its leader in each way", 7);
        Option<string> etcd = new("--etcd") { Description = "The program of etcd", DefaultValueFactory = _ => "etcd" };
        Command command = new("failover", "Kills and freezes the leaders of three and five servers. Needs Linux or macOS.")
        {
            turns, etcd,
        };
        command.SetAction((parsed, cancellation) => RunAsync(parsed.GetValue(turns), parsed.GetValue(etcd)!, cancellation));
        return command;
    }

    private static async Task<int> RunAsync(int turns, string etcd, CancellationToken cancellation)
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("raftsim-failover-");
        Benchmarks.BenchmarkDirectory.WarnIfInMemory(directory.FullName);
        try
        {
            Report report = new(Console.Out);
            foreach (int servers in (int[])[3, 5])
            {
                string data = directory.CreateSubdirectory(FormattableString.Invariant($"{servers}")).FullName;
                await using RaftSimCluster builtin = new("builtin", null, data, WriteRace.Key, WriteRace.Value, null, servers);
                await using RaftSimCluster dotNext = new("dotnext", null, data, WriteRace.Key, WriteRace.Value, null, servers)
                {
                    UsesDotNext = true,
                };
                await using EtcdCluster reference = new(etcd, data, WriteRace.Key, WriteRace.Value, servers);
                await CompareAsync([builtin, dotNext, reference], turns, report, cancellation);
            }

            return 0;
        }
        catch (Win32Exception)
        {
            await Console.Error.WriteLineAsync($"{etcd} cannot be started. On Debian: apt install etcd-server");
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

    private static async Task CompareAsync(ICluster[] clusters, int turns, Report report, CancellationToken cancellation)
    {
        await using CancellationTokenRegistration end = cancellation.Register(() => Program.KillAll(clusters));
        foreach (ICluster cluster in clusters)
        {
            await cluster.StartAsync();
        }

        foreach (LeaderFailure failure in (LeaderFailure[])[LeaderFailure.Silent, LeaderFailure.Killed])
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

            report.PrintFailovers(failure, result, clusters);
        }
    }
}
