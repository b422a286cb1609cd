using System.CommandLine;
using RaftSim.DotNext;

namespace RaftSim.Race;

/// <summary>
/// Benchmarks RaftSim against etcd: one process for each server, on loopback and the same disk, with their default settings.
/// </summary>
internal static class Program
{
    public static async Task<int> Main(string[] arguments)
    {
        if (arguments is ["member" or "dotnext-member", string name, string peers, string listen, string directory, .. var tls])
        {
            DotNextEngine? dotNext = arguments[0] is "dotnext-member" ? new() : null;
            await MemberProcess.RunAsync(name, peers, listen, directory, tls.FirstOrDefault(), dotNext);
            return 0;
        }

        if (arguments is ["large-member", string member, string all, string data, string engine])
        {
            await LargeMember.RunAsync(member, all, data, engine);
            return 0;
        }

        RootCommand command = RaceCommand();
        command.Add(LargeCommand.Create());
        return await command.Parse(arguments).InvokeAsync();
    }

    private static RootCommand RaceCommand()
    {
        Option<bool> reads = new("--reads") { Description = "Measures linearizable reads on the leader and on a follower" };
        Option<int[]> clients = new("--callers")
        {
            Description = "The numbers of concurrent clients; each is measured separately",
            DefaultValueFactory = parsed => parsed.GetValue(reads) ? [1, 16, 64] : [1, 16, 64, 256],
            AllowMultipleArgumentsPerToken = true,
        };
        Option<int> size = Positive("--value-bytes", "The size of the value that every write sets", WriteRace.ValueBytes);
        Option<double> warmUp = Positive("--warm-up", "How many seconds each client mode runs before the first turn", 10.0);
        Option<double> seconds = Positive("--seconds", "How long each measurement takes", 3.0);
        Option<int> rounds = Positive("--turns", "How often each measurement is repeated", 3);
        Option<int> servers = new("--servers") { Description = "The size of each cluster", DefaultValueFactory = _ => 3 };
        servers.AcceptOnlyFromAmong("3", "5", "7");
        Option<string> engine = new("--engine") { Description = "The engine of RaftSim", DefaultValueFactory = _ => "builtin" };
        engine.AcceptOnlyFromAmong("builtin", "dotnext");
        Option<string> etcd = new("--etcd") { Description = "The program of etcd", DefaultValueFactory = _ => "etcd" };
        Option<FileInfo?> otherBuild = new("--against")
        {
            Description = "Another build of this program (RaftSim.Race.dll), which takes the place of etcd",
        };
        Option<bool> secure = new("--tls")
        {
            Description = "Races this build with TLS and tokens against the same build without",
        };
        Option<DirectoryInfo?> disk = new("--folder")
        {
            Description = "A new directory for all data, which selects the disk; deleted at the end. Default: a temporary one",
        };
        RootCommand command = new("Races RaftSim against etcd and prints medians and ratios.")
        {
            reads, clients, size, warmUp, seconds, rounds, servers, engine, etcd, otherBuild, secure, disk,
        };
        command.Validators.Add(result =>
        {
            if (result.GetResult(reads) is { Implicit: false } && result.GetResult(size) is { Implicit: false })
            {
                result.AddError($"{size.Name} cannot be combined with {reads.Name}.");
            }
        });
        command.SetAction((parsed, cancellation) => RunAsync(
            new(
                parsed.GetValue(clients)!,
                TimeSpan.FromSeconds(parsed.GetValue(warmUp)),
                TimeSpan.FromSeconds(parsed.GetValue(seconds)),
                parsed.GetValue(rounds),
                parsed.GetValue(reads),
                parsed.GetValue(size),
                parsed.GetValue(servers),
                UsesDotNext: parsed.GetValue(engine) is "dotnext"),
            parsed.GetValue(etcd)!,
            parsed.GetValue(otherBuild) ?? (parsed.GetValue(secure) ? new(typeof(Program).Assembly.Location) : null),
            parsed.GetValue(secure),
            parsed.GetValue(disk),
            cancellation));
        return command;
    }

    internal static Option<T> Positive<T>(string name, string description, T defaultValue)
        where T : struct, System.Numerics.INumber<T>
    {
        Option<T> option = new(name) { Description = description, DefaultValueFactory = _ => defaultValue };
        option.Validators.Add(result =>
        {
            if (result.GetValueOrDefault<T>() <= T.Zero)
            {
                result.AddError($"{name} must be above 0.");
            }
        });
        return option;
    }

    private static async Task<int> RunAsync(
        RaceSettings settings, string program, FileInfo? otherBuild, bool isSecure, DirectoryInfo? dataRoot,
        CancellationToken cancellation)
    {
        if (dataRoot is { Exists: true })
        {
            await Console.Error.WriteLineAsync($"{dataRoot} exists: --folder must be a new directory.", cancellation);
            return 1;
        }

        dataRoot?.Create();
        DirectoryInfo directory = dataRoot ?? Directory.CreateTempSubdirectory("raftsim-race-");
        Benchmarks.BenchmarkDirectory.WarnIfInMemory(directory.FullName);
        try
        {
            Report report = new(Console.Out);
            report.PrintLatencyFloor(LatencyFloor.Measure(directory.FullName));
            byte[] value = WriteRace.ValueOf(settings.ValueBytes);
            string data = directory.FullName;
            string otherName = isSecure ? "without TLS" : "other build";
            await using ICluster baseline = otherBuild is null
                ? new EtcdCluster(program, data, WriteRace.Key, value, settings.Servers)
                : new RaftSimCluster(otherName, otherBuild.FullName, data, WriteRace.Key, value, null, settings.Servers)
                {
                    UsesDotNext = settings.UsesDotNext,
                };
            RaceCertificate.Create(data);
            string? certificates = isSecure ? data : null;
            await using RaftSimCluster subject = new("RaftSim", null, data, WriteRace.Key, value, certificates, settings.Servers)
            {
                UsesDotNext = settings.UsesDotNext,
                MeasuresEmptyPort = otherBuild is null,
            };

            // On Ctrl+C, killing the members aborts the measurement in progress.
            await using CancellationTokenRegistration end = cancellation.Register(() => KillAll(baseline, subject));
            if (settings.Reads)
            {
                await new ReadRace(settings, baseline, subject).RunAsync(report);
            }
            else
            {
                report.Print(settings, await new WriteRace(settings, baseline, subject).RunAsync(), baseline, subject);
            }

            return 0;
        }
        catch (System.ComponentModel.Win32Exception)
        {
            await Console.Error.WriteLineAsync($"{program} cannot be started. On Debian: apt install etcd-server", cancellation);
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

    private static void KillAll(params ReadOnlySpan<ICluster> clusters)
    {
        foreach (ICluster cluster in clusters)
        {
            for (int member = 0; member < cluster.Size; member++)
            {
                cluster.ProcessOf(member)?.Kill();
            }
        }
    }
}
