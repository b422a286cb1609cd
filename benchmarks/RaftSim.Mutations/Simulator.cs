using System.Diagnostics;
using System.Text.Json;

namespace RaftSim.Mutations;

/// <summary>
/// A build with bugs, and a <see cref="Worker"/> that runs it. If a bug hangs or crashes the worker, it is restarted.
/// </summary>
internal sealed class Simulator : IDisposable
{
    // Several times as long as the slowest bug-free world takes in a new process.
    private static readonly TimeSpan _hangTimeout = TimeSpan.FromSeconds(30);

    private readonly DirectoryInfo _directory;
    private readonly Dictionary<ulong, Outcome> _baselines = [];
    private Process? _worker;

    // Some tests look for files of the checkout above their own directory.
    private Simulator(string root) => _directory = Directory.CreateDirectory(
        Path.Combine(root, "src/RaftSim.Simulation/bin", $"bugs-{Path.GetRandomFileName()}"));

    public static Simulator Build(CoreSource source, IReadOnlyList<Bug> bugs)
    {
        Simulator simulator = new(source.Root);
        try
        {
            source.Build(bugs, simulator._directory.FullName);
            return simulator;
        }
        catch
        {
            simulator.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Returns the outcome of a seed without bugs. Throws if it fails, because no detection would then be valid.
    /// </summary>
    public Outcome Baseline(ulong seed)
    {
        Outcome outcome = _baselines.GetValueOrDefault(seed) ?? Run(seed);
        _baselines[seed] = outcome;
        return outcome.Checker is null
            ? outcome
            : throw new InvalidOperationException(
                FormattableString.Invariant($"seed {seed} fails without a bug: {outcome.Checker}"));
    }

    /// <summary>Returns the names of the tests, if the source was built with them.</summary>
    public string[] Tests() =>
        JsonSerializer.Deserialize<string[]>(Tool.Run(_directory.FullName, "dotnet", "RaftSim.Mutations.dll", "tests"))!;

    public Outcome Run(ulong seed, params int[] bugs) => Run(new Trial(seed, bugs));

    /// <summary>Runs a trial. The bug-free baseline, if known, extends the hang timeout for a slow test.</summary>
    public Outcome Run(Trial trial, Outcome? baseline = null)
    {
        TimeSpan timeout = _hangTimeout + TimeSpan.FromSeconds(5 * (baseline?.Seconds ?? 0));
        _worker ??= Start();
        TimeSpan before = _worker.TotalProcessorTime, spent = TimeSpan.Zero;
        _worker.StandardInput.WriteLine(JsonSerializer.Serialize(trial));
        Task<string?> line = _worker.StandardOutput.ReadLineAsync();
        while (!line.Wait(TimeSpan.FromSeconds(1)) && spent < timeout)
        {
            _worker.Refresh();
            if (!_worker.HasExited)
            {
                spent = _worker.TotalProcessorTime - before;
            }
        }

        if (line is { IsCompleted: true, Result: { } response })
        {
            return JsonSerializer.Deserialize<Outcome>(response)!;
        }

        Stop();
        return new Outcome(spent < timeout ? "(crash)" : "(hang)", spent.TotalSeconds);
    }

    public void Dispose()
    {
        Stop();
        _directory.Delete(recursive: true);
    }

    private Process Start()
    {
        string program = Path.Combine(_directory.FullName, "RaftSim.Mutations.dll");
        Process worker = Process.Start(new ProcessStartInfo("dotnet", [program, "worker"])
        {
            WorkingDirectory = _directory.FullName,
            UseShellExecute = false,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,

            // As in a raftsim campaign. Otherwise the JIT compiler is still busy after hundreds of worlds.
            Environment = { ["DOTNET_TC_CallCountingDelayMs"] = "0" },
        })!;

        // Discards the stack trace of a crash, which could fill the pipe.
        worker.BeginErrorReadLine();
        return worker;
    }

    private void Stop()
    {
        _worker?.Kill();
        _worker?.WaitForExit();
        _worker?.Dispose();
        _worker = null;
    }
}
