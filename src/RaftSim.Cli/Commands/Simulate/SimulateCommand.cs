using System.CommandLine;
using System.CommandLine.Completions;
using System.Globalization;
using RaftSim.Cli.Campaigns;
using RaftSim.Cli.Commands.WhatIf;
using RaftSim.Cli.Output;
using RaftSim.Cli.Processes;
using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.Cli.Commands;

/// <summary>
/// <c>raftsim simulate</c>: runs a cluster in virtual time from a seed. Prints the seed, the verdict, the replay command,
/// statistics, and finally the trace hash. Exits with 1 if an invariant was violated.
/// </summary>
public static class SimulateCommand
{
    private static readonly Option<string?> _seed = new("--seed")
    {
        Description = "The seed, 0 to 18446744073709551615. The same seed gives the same run.",
        HelpName = "N",
    };

    private static readonly Option<string?> _seeds = new("--seeds")
    {
        Description = "A range of seeds, both ends included, run one after the other on every core; stops at a failure.",
        HelpName = "A..B",
    };

    private static readonly Option<string?> _servers = new("--servers")
    {
        Description = "How many servers, 1 to 1000. Default: chosen by the seed, mostly 3 to 5.",
        HelpName = "N",
    };

    private static readonly Option<string?> _zones = new("--zones")
    {
        Description = "How many redundancy zones the servers have, 0 to 100, with read replicas and late-joining servers chosen "
            + "by the seed; 0 disables all three. Default: chosen by the seed.",
        HelpName = "N",
    };

    private static readonly Option<string?> _duration = new("--duration")
    {
        Description =
            "How long faults are injected, in virtual time, such as 90s or 10m; the world then has to recover. Default: 60s.",
        HelpName = "TIME",
    };

    private static readonly Option<string?> _faults = new("--faults")
    {
        Description = "The faults to inject: all (default), none, or names separated by commas, such as drop,crash,partition. "
            + $"The faults are: {string.Join(", ", FaultCounts.Kinds.ToArray().Select(FaultCounts.NameOf))}.",
        HelpName = "LIST",
    };

    private static readonly Option<bool> _variables = new("--variables")
    {
        Description = "Runs the variable store. Clients write variables and compete for locks, and their results are checked.",
    };

    private static readonly Option<string?> _engine = new("--engine")
    {
        Description = "The consensus engine: builtin (default) or dotnext. Only the portable build simulates dotnext.",
        HelpName = "NAME",
        CompletionSources = { static _ => SimEngine.Names.Select(static name => new CompletionItem(name)) },
    };

    private static readonly Option<string?> _trace = new("--trace")
    {
        Description = "Writes everything that happens to a file, line by line. Only with --seed or --scenario.",
        HelpName = "FILE",
    };

    private static readonly Option<string?> _html = new("--html")
    {
        Description = "Writes a page that shows the run on a timeline: roles, messages, faults, requests. It is a single HTML "
            + "file. Use with --seed or --scenario; with --seeds and --shrink it shows the failing seed.",
        HelpName = "FILE",
    };

    private static readonly Option<bool> _twice = new("--twice")
    {
        Description = "Runs every world a second time, in the same process, and fails if the two runs differ.",
    };

    private static readonly Option<string[]> _require = new("--require")
    {
        Description = "A time limit, such as 'commands p99 <= 200ms', 'failovers max <= 5s' or 'standstill max <= 5s'; with "
            + "--seeds it applies to all worlds together. Can be repeated.",
        HelpName = "BOUND",
    };

    private static readonly Option<string?> _hashes = new("--hashes")
    {
        Description =
            "Writes the trace hash of every seed to a file, one per line, for comparison with another build. Only with --seeds.",
        HelpName = "FILE",
    };

    private static readonly Option<string?> _shard = new("--shard")
    {
        Description = "Runs shard I of N of --seeds; I starts at 0, like the job indexes of Kubernetes and Nomad.",
        HelpName = "I/N",
    };

    private static readonly Option<string?> _results = new("--results")
    {
        Description = "Writes the results of --seeds to a file for 'simulate merge'. Does not stop at a failure: the "
            + "file records all failures.",
        HelpName = "FILE",
    };

    private static readonly Option<string?> _scenario = new("--scenario")
    {
        Description =
            "Runs a scenario file, which defines the world, the events and the expectations (src/RaftSim.WhatIf/WHAT_IF.md).",
        HelpName = "FILE",
    };

    private static readonly Option<string?> _shrink = new("--shrink")
    {
        Description = "Reduces a failing run to the few decisions that matter, and saves them in a directory as a scenario, a C# "
            + "test, a trace and a timeline page.",
        HelpName = "FOLDER",
    };

    /// <summary>Creates the command.</summary>
    public static Command Create(Terminal terminal)
    {
        Command command = new("simulate", "Runs a cluster in virtual time, with faults, from a seed.\n\n"
            + "Examples:\n"
            + "  raftsim simulate --seed 42 --faults crash,partition,drop --html run.html\n"
            + "  raftsim simulate --seeds 1..1000 --servers 5 --faults crash,partition\n"
            + "  raftsim simulate --seeds 1..100 --engine dotnext\n"
            + "  raftsim simulate --seed 7 --duration 10m --shrink failure")
        {
            _seed, _seeds, _servers, _zones, _duration, _faults, _engine, _variables, _trace, _html, _scenario, _shrink, _twice,
            _require, _hashes, _shard, _results, MergeCommand.Create(terminal),
        };
        command.SetAction(result => Run(
            new SimulateArguments(
                result.GetValue(_seed),
                result.GetValue(_seeds),
                result.GetValue(_servers),
                result.GetValue(_zones),
                result.GetValue(_duration),
                result.GetValue(_faults),
                result.GetValue(_trace),
                result.GetValue(_scenario),
                result.GetValue(_html),
                result.GetValue(_shrink),
                result.GetValue(_twice),
                result.GetValue(_require) ?? [],
                result.GetValue(_hashes),
                result.GetValue(_shard),
                result.GetValue(_results),
                result.GetValue(_variables),
                result.GetValue(_engine)),
            terminal));
        return command;
    }

    private static int Run(SimulateArguments arguments, Terminal terminal)
    {
        if (!arguments.TryRead(out SimulationRequest request, out string error))
        {
            throw new UsageException(error);
        }

        if (arguments.Engine is { } engine)
        {
            request = request with { Engine = SimulatedEngines.Find(engine, $"--engine \"{engine}\"") };
        }

        ShrinkOutput.CreateDirectory(request.ShrinkDirectory, terminal);
        if (arguments.Scenario is { } file)
        {
            return RunScenario(file, arguments.Engine, request, terminal);
        }

        // A range with one seed is still a range, because the options decide what is printed.
        return request.IsRange ? RunRange(request, terminal) : RunOne(request, terminal);
    }

    private static int RunRange(SimulationRequest request, Terminal terminal)
    {
        TimelinePage.EnsureWritable(request.HtmlFile, terminal);
        using TextWriter? hashes = Open("--hashes", request.HashFile, terminal);
        return new SeedRangeRunner(request, hashes, terminal).Run();
    }

    private static int RunOne(SimulationRequest request, Terminal terminal)
    {
        using TextWriter? trace = Open("--trace", request.TraceFile, terminal);
        using TimelinePage? page = TimelinePage.Open(request.HtmlFile, terminal);
        PrintSeed(request.First, terminal);
        SimWorld world = request.CreateWorld(request.First, trace);
        page?.Watch(world);
        SingleWorld single = new(
            world,
            watch => request.Run(world, watch),
            ProgramInfo.CommandLineFor(request.CommandFor(request.First)),
            request.Scenario);
        return RunSingleWorld(single, request, page, terminal);
    }

    private static int RunScenario(string file, string? engineOption, SimulationRequest request, Terminal terminal)
    {
        string text = OptionFile.WithPath("--scenario", file, terminal.CurrentDirectory, InputText.ReadFile);
        if (!SimScenario.TryRead(text, null, out SimScenario scenario, out ScenarioMistake? parseError))
        {
            throw new UsageException($"--scenario {file}: {ScenarioSource.Describe(parseError!)}");
        }

        if (scenario.Cluster.Product != Product.RaftSim)
        {
            throw new UsageException($"--scenario {file}: product {scenario.Cluster.Product.Keyword()}: simulate tests only "
                + $"RaftSim's servers; use {ProgramInfo.CommandLineFor($"what-if {ProgramInfo.Quote(file)}")}");
        }

        if (scenario.Engine is { } engine)
        {
            request = engineOption is null || string.Equals(engineOption, engine, StringComparison.Ordinal)
                ? request with { Engine = SimulatedEngines.Find(engine, $"--scenario {file}: engine {engine}") }
                : throw new UsageException($"--engine \"{engineOption}\": {file} has the line 'engine {engine}': remove either");
        }

        using TextWriter? trace = Open("--trace", request.TraceFile, terminal);
        using TimelinePage? page = TimelinePage.Open(request.HtmlFile, terminal);
        PrintSeed(scenario.Seed, terminal);
        SimWorld world = scenario.World(trace, adjust: request.Adjust);
        page?.Watch(world);
        string replay = ShrinkOutput.ReplayCommand(file, request);
        SingleWorld single = new(
            world, _ => world.Run(scenario.Duration) with { ReplayCommand = replay }, replay, _ => scenario);
        return RunSingleWorld(single, request, page, terminal);
    }

    // Prints the seed before anything runs, so that it is known if the process dies.
    private static void PrintSeed(ulong seed, Terminal terminal)
    {
        terminal.Out.WriteLine(string.Create(CultureInfo.InvariantCulture, $"seed {seed}"));
        terminal.Out.Flush();
    }

    private static int RunSingleWorld(SingleWorld single, SimulationRequest request, TimelinePage? page, Terminal terminal)
    {
        SimWorld running = single.World;
        Action<SimWorld> trackRunning = other => running = other;
        SimulationResult? result;
        try
        {
            result = SingleRun.Run(single.World, watch => single.Run(watch + trackRunning), single.Replay, terminal);
        }
        catch (OperationCanceledException)
        {
            page?.WritePartial(single.World.Result);
            terminal.Out.WriteLine(single.World.Result.Figures);
            terminal.Error.WriteLine($"interrupted after {running.Now.Rounded()} of virtual time"
                + (running == single.World ? ": the run is incomplete" : " of the second run, which is incomplete"));
            return 1;
        }

        page?.Write(result);
        return ReportResult(request, result, single.Scenario, terminal);
    }

    private static int ReportResult(
        SimulationRequest request, SimulationResult? result, Func<SimulationResult, SimScenario> scenario, Terminal terminal)
    {
        if (result is null)
        {
            return 1;
        }

        VerdictText.Print(terminal, hasPassed: result.Violation is null, result.ToString());
        ShrinkOutput.ShrinkAndWrite(request, scenario(result), result, terminal);
        terminal.Out.WriteLine($"trace {result.TraceHash:x32}");
        return result.Violation is null ? 0 : 1;
    }

    // A world with its run function, replay command and scenario. Run passes every additional world that it runs (the second run
    // of --twice) to its callback.
    private sealed record SingleWorld(
        SimWorld World,
        Func<Action<SimWorld>, SimulationResult> Run,
        string Replay,
        Func<SimulationResult, SimScenario> Scenario);

    // Synchronized, because another thread flushes this writer's buffer if a world hangs.
    private static TextWriter? Open(string option, string? file, Terminal terminal) => file is null
        ? null
        : OptionFile.WithPath(
            option, file, terminal.CurrentDirectory, path => TextWriter.Synchronized(new StreamWriter(path) { NewLine = "\n" }));
}
