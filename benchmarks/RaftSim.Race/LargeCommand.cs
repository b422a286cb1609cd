using System.CommandLine;

namespace RaftSim.Race;

/// <summary>The command <c>large</c>: measures states of several sizes, and prints a column for each.</summary>
internal static class LargeCommand
{
    // After a failure, this many of each server's latest events are printed.
    private const int EventsShown = 20;

    public static Command Create()
    {
        Option<int[]> sizes = new("--megabytes")
        {
            Description = "The sizes of the state, in one measurement after the other; each needs 12 times as much disk space",
            DefaultValueFactory = _ => [200, 2_000],
            AllowMultipleArgumentsPerToken = true,
        };
        sizes.Validators.Add(result =>
        {
            if (result.Tokens.Any(static size => !int.TryParse(size.Value, provider: null, out int number) || number <= 0))
            {
                result.AddError($"{sizes.Name} must be above 0.");
            }
        });
        Option<string> engine = new("--engine") { Description = "The consensus engine", DefaultValueFactory = _ => "builtin" };
        engine.AcceptOnlyFromAmong("builtin", "dotnext");
        Command large = new("large", "Measures restarts, backups, restores and new followers with SQLite, on Linux.")
        {
            sizes, engine,
        };
        large.SetAction((parsed, cancellation) => RunAsync(parsed.GetValue(sizes)!, parsed.GetValue(engine)!, cancellation));
        return large;
    }

    private static async Task<int> RunAsync(int[] sizes, string engine, CancellationToken cancellation)
    {
        if (!OperatingSystem.IsLinux())
        {
            await Console.Error.WriteLineAsync(
                "This command needs Linux, where it reads memory and written bytes from /proc.", cancellation);
            return 1;
        }

        List<IReadOnlyList<(string Measure, string Result)>> columns = [];
        foreach (int size in sizes)
        {
            DirectoryInfo directory = Directory.CreateTempSubdirectory("raftsim-large-");
            Benchmarks.BenchmarkDirectory.WarnIfInMemory(directory.FullName);
            try
            {
                using LargeCluster cluster = new(directory.FullName, engine);
                columns.Add(await new LargeState(cluster, directory.FullName, size).RunAsync().WaitAsync(cancellation));
            }
            catch (Exception) when (cancellation.IsCancellationRequested)
            {
                return 130;
            }
            catch (Exception e) when (e is InvalidOperationException or TimeoutException)
            {
                IEnumerable<string> events = directory.EnumerateFiles("*.log")
                    .SelectMany(static log => File.ReadLines(log.FullName).TakeLast(EventsShown))
                    .Order(StringComparer.Ordinal);
                await Console.Error.WriteLineAsync(string.Join('\n', events.Append(e.Message)), CancellationToken.None);
                return 1;
            }
            finally
            {
                directory.Delete(recursive: true);
            }
        }

        new Report(Console.Out).PrintSizes(engine, sizes, columns);
        return 0;
    }
}
