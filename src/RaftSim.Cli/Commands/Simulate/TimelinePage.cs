using RaftSim.Cli.Processes;
using RaftSim.Simulation;
using RaftSim.Simulation.Recording;
using RaftSim.WhatIf.Reports;

namespace RaftSim.Cli.Commands;

/// <summary>
/// The output file for a run's HTML timeline. It is opened before anything runs, so that an invalid path is reported immediately.
/// </summary>
internal sealed class TimelinePage : IDisposable
{
    private readonly string _file;
    private readonly StreamWriter _writer;
    private readonly Terminal _terminal;
    private readonly RunRecord _record = new();

    private TimelinePage(string file, StreamWriter writer, Terminal terminal)
    {
        _file = file;
        _writer = writer;
        _terminal = terminal;
    }

    /// <summary>Opens the file; returns null if none was requested.</summary>
    public static TimelinePage? Open(string? file, Terminal terminal) => file is null
        ? null
        : OptionFile.WithPath(
            "--html", file, terminal.CurrentDirectory, path => new TimelinePage(file, new StreamWriter(path), terminal));

    /// <summary>
    /// Checks that the file is writable, for runs that may never write it. Throws the same error as <see cref="Open"/>, and
    /// leaves no new file behind.
    /// </summary>
    public static void EnsureWritable(string? file, Terminal terminal)
    {
        try
        {
            if (file is not null)
            {
                string path = OptionFile.PathOf(file, terminal.CurrentDirectory);
                bool existed = File.Exists(path);
                File.Open(path, FileMode.Append).Dispose();
                if (!existed)
                {
                    File.Delete(path);
                }
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new UsageException($"--html {file}: {e.Message}", e);
        }
    }

    /// <summary>Starts to record a world.</summary>
    public void Watch(SimWorld world) => world.Record = _record;

    /// <summary>Writes the page. A world that hangs has no result and cannot be shown, because it is still running.</summary>
    /// <param name="result">The result of the run.</param>
    /// <param name="frame">What the page shows around the timeline; null for the seed alone.</param>
    public void Write(SimulationResult? result, PageFrame? frame = null)
    {
        if (result is null)
        {
            _writer.WriteLine("<!doctype html>\n<title>RaftSim: a run that hangs</title>");
            _writer.WriteLine("<p>A step of this run did not finish, so the run cannot be shown. A trace (<code>--trace</code>) "
                + "shows what led up to it.</p>");
            return;
        }

        _record.Result = result;
        PageWriter.Write(_record, _writer, frame);
        Duration omitted = _record.KeptFrom - _record.Origin;
        if (omitted > Duration.Zero)
        {
            _terminal.Error.WriteLine(
                $"--html {_file}: the run is too long for one page: events before {omitted.Rounded()} are omitted");
        }
    }

    /// <summary>Runs a scenario of what-if again and writes its page, with the names and the clock of its report.</summary>
    public void Replay(SimScenario scenario, ulong seed, PageFrame frame)
    {
        RunReport report = scenario.Tell(seed, Watch);
        _record.MatchReport([.. Enumerable.Range(0, scenario.ServerCount).Select(scenario.Cluster.NameOf)], report.StartedAt);
        Write(report.Result, frame);
    }

    /// <summary>Writes the page of an interrupted run.</summary>
    public void WritePartial(SimulationResult result)
    {
        _record.IsWhole = false;
        Write(result);
    }

    /// <summary>Runs the world of a seed again and writes its page.</summary>
    public void Replay(SimulationRequest request, ulong seed)
    {
        SimWorld world = request.CreateWorld(seed);
        Watch(world);
        Write(ProgramInfo.WithReplayCommand(world.Run(request.Duration)));
    }

    public void Dispose() => _writer.Dispose();
}
