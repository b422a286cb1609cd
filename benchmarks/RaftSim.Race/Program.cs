using System.CommandLine;

namespace RaftSim.Race;

/// <summary>
/// Benchmarks RaftSim against etcd: three processes each, on loopback and the same disk, with their default settings.
/// </summary>
internal static class Program
{
    public static async Task<int> Main(string[] arguments)
    {
        if (arguments is ["member", string name, string peers, string listen, string folder, .. var certificates])
        {
            await MemberProcess.RunAsync(name, peers, listen, folder, certificates.FirstOrDefault());
            return 0;
        }

        if (arguments is ["large-member", string member, string all, string data, string engine])
        {
            await LargeMember.RunAsync(member, all, data, engine);
            return 0;
        }

        RootCommand command = RaceCommand();
        command.Add(LargeCommand.Create());
        command.Add(GrowthCommand());
        Command api = new("api", "Compares reads of the operator API with an empty endpoint of the same web server.");
        api.SetAction((_, _) => ApiReads.RunAsync(new Report(Console.Out)));
        command.Add(api);
        return await command.Parse(arguments).InvokeAsync();
    }

    private static RootCommand RaceCommand()
    {
        Option<bool> reads = new("--reads") { Description = "Measures linearizable reads on the leader and on a follower" };
        Option<int[]> callers = new("--callers")
        {
            Description = "The numbers of concurrent clients; each is measured separately",
            DefaultValueFactory = given => given.GetValue(reads) ? [1, 16, 64] : [1, 16, 64, 256],
            AllowMultipleArgumentsPerToken = true,
        };
        Option<int> size = Positive("--value-bytes", "The size of the value that every write sets", Contest.ValueBytes);
        Option<double> seconds = Positive("--seconds", "How long each measurement takes, after a second of warm-up", 3.0);
        Option<int> turns = Positive("--turns", "How often each measurement is repeated", 3);
        Option<int> kills = new("--kills")
        {
            Description = "How often each cluster loses its leader", DefaultValueFactory = _ => 10,
        };
        Option<string> etcd = new("--etcd") { Description = "The program of etcd", DefaultValueFactory = _ => "etcd" };
        Option<FileInfo?> parent = new("--against")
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
            reads, callers, size, seconds, turns, kills, etcd, parent, secure, disk,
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
                parsed.GetValue(callers)!,
                TimeSpan.FromSeconds(parsed.GetValue(seconds)),
                parsed.GetValue(turns),
                parsed.GetValue(kills),
                parsed.GetValue(reads),
                parsed.GetValue(size)),
            parsed.GetValue(etcd)!,
            parsed.GetValue(parent) ?? (parsed.GetValue(secure) ? new(typeof(Program).Assembly.Location) : null),
            parsed.GetValue(secure),
            parsed.GetValue(disk),
            cancellation));
        return command;
    }

    private static Command GrowthCommand()
    {
        Command growth = new("growth", "Measures scaling with cluster size, log length and a follower's downtime.");
        growth.SetAction(async (_, _) =>
        {
            DirectoryInfo folder = Directory.CreateTempSubdirectory("raftsim-growth-");
            try
            {
                await Growth.RunAsync(folder);
            }
            finally
            {
                folder.Delete(recursive: true);
            }
        });
        return growth;
    }

    private static Option<T> Positive<T>(string name, string description, T standard)
        where T : struct, System.Numerics.INumber<T>
    {
        Option<T> option = new(name) { Description = description, DefaultValueFactory = _ => standard };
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
        RaceSettings settings, string program, FileInfo? parent, bool isSecure, DirectoryInfo? place,
        CancellationToken cancellation)
    {
        if (place is { Exists: true })
        {
            await Console.Error.WriteLineAsync($"{place} exists: --folder must be a new directory.");
            return 1;
        }

        place?.Create();
        DirectoryInfo folder = place ?? Directory.CreateTempSubdirectory("raftsim-race-");
        try
        {
            Report report = new(Console.Out);
            report.PrintLimit(MachineLimit.Measure(folder.FullName));
            byte[] value = Contest.ValueOf(settings.ValueBytes);
            await using IContender rival = parent is null
                ? new EtcdCluster(program, folder.FullName, Contest.Key, value)
                : new RaftSimCluster(
                    isSecure ? "without TLS" : "other build", parent.FullName, folder.FullName, Contest.Key, value);
            RaceCertificate.Create(folder.FullName);
            await using RaftSimCluster own = new(
                "RaftSim", null, folder.FullName, Contest.Key, value, isSecure ? folder.FullName : null)
            {
                MeasuresEmptyPort = parent is null,
            };

            // On Ctrl+C, killing the members aborts the measurement in progress.
            await using CancellationTokenRegistration end = cancellation.Register(() => KillAll(rival, own));
            if (settings.Reads)
            {
                await new ReadContest(settings, rival, own).RunAsync(report);
            }
            else
            {
                report.Print(settings, await new Contest(settings, rival, own).RunAsync(), rival, own);
            }

            return 0;
        }
        catch (System.ComponentModel.Win32Exception)
        {
            await Console.Error.WriteLineAsync($"{program} cannot be started. On Debian: apt install etcd-server");
            return 1;
        }
        catch (Exception) when (cancellation.IsCancellationRequested)
        {
            return 130;
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static void KillAll(params ReadOnlySpan<IContender> contenders)
    {
        foreach (IContender contender in contenders)
        {
            for (int member = 0; member < 3; member++)
            {
                contender.Kill(member);
            }
        }
    }
}
