using System.CommandLine;
using RaftSim.Cli.Api;
using RaftSim.Simulation.Scenarios;
using RaftSim.WhatIf.Advisor;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary><c>raftsim what-if</c>: simulates a scenario, and prints a verdict, a report and advice.</summary>
internal sealed class WhatIfCommand(ParseResult parsed, Terminal terminal)
{
    private readonly string? _htmlPath = parsed.GetValue(WhatIfOptions.Html);

    // Null with --json, which prints nothing until the end.
    private readonly WhatIfReport? _report =
        parsed.GetValue(WhatIfOptions.Json) ? null : new(new WhatIfPrinter(ApiOptions.ColourOutput(parsed, terminal)));

    /// <summary>Creates the command.</summary>
    public static Command Create(Terminal terminal)
    {
        Command command = new("what-if", "Shows what would happen to a cluster if servers failed or settings changed.\n\n"
            + "Runs the scenario in the simulator with 200 seeds. Reports whether the cluster survives, the most common outcome "
            + "and the worst one, and says how to recover. If the cluster is lost or an expectation fails, tries remedies and "
            + "prints those that work. "
            + "Ctrl+C prints the result of the runs so far.\n\n"
            + "Examples:\n"
            + "  raftsim what-if --servers 5 --stop 2 --cleanup-dead-servers false\n"
            + "  raftsim what-if --kill leader --restart-after 30s\n"
            + "  raftsim what-if --list\n"
            + "  raftsim what-if lose-two-servers --product nomad\n"
            + "  raftsim what-if --from http://127.0.0.1:4646 --stop leader\n"
            + "  raftsim what-if --from http://127.0.0.1:4646 --html check-up.html")
        {
            WhatIfOptions.ScenarioSource,
        };
        foreach (Option option in WhatIfOptions.All)
        {
            command.Add(option);
        }

        ApiOptions.AddWithoutAddressTo(command);
        command.SetAction((parsed, cancellation) => new WhatIfCommand(parsed, terminal).RunAsync(cancellation));
        return command;
    }

    private async Task<int> RunAsync(CancellationToken cancellation)
    {
        if (parsed.GetValue(WhatIfOptions.List))
        {
            static string[] RowOf(string name) => [name, new ScenarioSource(name, WhatIfExamples.Read(name)).Title];
            string[][] rows = [.. WhatIfExamples.Names.Select(RowOf)];
            Output.Columns.Print(terminal.Out, "", rows);
            return 0;
        }

        (WhatIfArguments arguments, bool isCheckUp) = ApplyDefaults(WhatIfCommandLine.ArgumentsOf(parsed));

        // Rejects invalid seeds before a file or a cluster is read.
        SeedList.Of(arguments);
        WhatIfInput input = await ReadAsync(arguments, cancellation);
        WhatIfScenario scenario = input.BuildScenario(arguments);
        if (isCheckUp && scenario.HasEvents)
        {
            throw new UsageException(
                $"--check-up: {input.Source} must describe only a cluster, without events or 'expect' lines");
        }

        if (!isCheckUp && !scenario.HasEvents)
        {
            throw new UsageException(
                $"{input.Source}: contains no events: add a line such as 'at 10s stop any 1', or use --check-up");
        }

        TimelinePage.EnsureWritable(_htmlPath, terminal);
        Save(input, scenario);
        _report?.WriteWarning(input);
        _report?.WriteFindings(input);
        WhatIfRunner runner = new(ApiOptions.Output(parsed, terminal));
        string? error = isCheckUp ? RunCheckUp(input, scenario, runner) : RunScenario(input, scenario, runner);
        return error is null ? 0 : throw new UsageException(error);
    }

    // Chooses between a single scenario and the check-up, and makes that mode's defaults explicit.
    private static (WhatIfArguments, bool IsCheckUp) ApplyDefaults(WhatIfArguments arguments)
    {
        bool hasEvent = WhatIfOptions.Events.Any(option => arguments.ValueOf(option.Name) is not null);
        Option? eventOption = WhatIfOptions.Events.Append(WhatIfOptions.RestartAfter)
            .FirstOrDefault(option => arguments.ValueOf(option.Name) is not null);
        bool isCheckUp = arguments.Has(OptionNames.CheckUp)
            || (arguments.ScenarioSource is null && eventOption is null && arguments.ValueOf(OptionNames.From) is not null);
        if (!isCheckUp)
        {
            bool hasScenario = hasEvent || arguments.ScenarioSource is not null;
            return (hasScenario ? arguments : arguments.With(WhatIfOptions.Stop.Name, "1"), false);
        }

        if (eventOption is not null)
        {
            throw new UsageException($"--check-up: runs its own scenarios, so it cannot be used with {eventOption.Name}");
        }

        bool hasSeeds = (arguments.ValueOf(OptionNames.Seed) ?? arguments.ValueOf(OptionNames.Seeds)) is not null;
        arguments = arguments.Without(OptionNames.CheckUp);
        return (hasSeeds ? arguments : arguments.With(OptionNames.Seeds, SeedList.CheckUpDefault), true);
    }

    private async Task<WhatIfInput> ReadAsync(WhatIfArguments arguments, CancellationToken cancellation)
    {
        WhatIfInput input = WhatIfInput.Open(arguments.ScenarioSource, terminal);
        if (arguments.ValueOf(OptionNames.From) is not { } address)
        {
            return input;
        }

        IEnumerable<string> ignored = new[] { WhatIfOptions.Servers, WhatIfOptions.Zones }
            .Where(option => arguments.ValueOf(option.Name) is not null)
            .Select(static option => $"{option.Name} is ignored, because the servers were read; --more-servers adds some.");
        using OperatorClient client = ApiOptions.Connect(parsed, terminal, "--from", address);
        WhatIfCluster imported = await WhatIfCluster.ReadAsync(client, cancellation);
        return input with
        {
            Cluster = imported.Cluster,
            Servers = imported.Servers,
            MayMissRecentFailure = imported.MayMissRecentFailure,
            Findings = imported.Findings,
            Assumptions = [.. imported.Assumptions, .. ignored],
        };
    }

    private void Save(WhatIfInput input, WhatIfScenario scenario)
    {
        if (parsed.GetValue(WhatIfOptions.Save) is { } file)
        {
            string title = scenario.Title.Length > 0 ? scenario.Title : "A saved cluster";
            string[] comments = [title, .. input.SuspectWarning, .. input.Findings, .. input.Assumptions];
            string lines = scenario.Scenario.ToString().Replace("\nsettled\n", "\n", StringComparison.Ordinal);
            string header = string.Concat(comments.Select(static text => $"# {Output.PlainText.EscapeCell(text)}\n"));
            Write("--save", file, $"{header}settled\n{lines}");
        }
    }

    // Returns the error message that the command exits with, or null on success.
    private string? RunScenario(WhatIfInput input, WhatIfScenario scenario, WhatIfRunner runner)
    {
        if (WhatIfOutcome.Of(input, scenario, runner, "") is not { } outcome)
        {
            return $"interrupted after 0 of {SeedList.Of(scenario.Arguments).Length} runs";
        }

        _report?.Write(outcome);
        outcome = outcome.WithRecovery(runner);
        _report?.WriteRecovery(outcome);
        outcome = outcome.WithAdvice(input, runner);
        if (_report is null)
        {
            terminal.Out.WriteLine(WhatIfJson.Of(input, outcome));
        }

        _report?.WriteAdvice(outcome);
        WritePage(input, outcome);
        int failedRuns =
            outcome.Result.FromBest.Count(static report => report.Broken.Count > 0 || report.Result.Violation is not null);
        return outcome switch
        {
            { IsPartial: true } => $"interrupted after {outcome.Result.Count} of {outcome.PlannedRuns} runs",
            { Advice.IsPartial: true } => "interrupted before all remedies were tried",
            _ => failedRuns > 0 ? $"{failedRuns} of {outcome.Result.Count} runs did not go as expected" : null,
        };
    }

    private string? RunCheckUp(WhatIfInput input, WhatIfScenario cluster, WhatIfRunner runner)
    {
        CheckUp checkUp = CheckUp.Run(input, cluster, runner);
        if (_report is null)
        {
            terminal.Out.WriteLine(WhatIfJson.Of(input, checkUp));
        }

        _report?.Write(checkUp);
        if (_htmlPath is not null)
        {
            Write("--html", _htmlPath, WhatIfPage.Of(input, checkUp));
        }

        return checkUp switch
        {
            { IsPartial: true } => "interrupted before the check-up was complete",
            { Passes: false } => $"the check-up failed: {string.Join("; ", checkUp.Failures.Select(static one => one.Title))}",
            _ => null,
        };
    }

    private void WritePage(WhatIfInput input, WhatIfOutcome outcome)
    {
        // The model of Nomad records no timeline.
        if (_htmlPath is not null && outcome.WhatIf.Product != Product.RaftSim)
        {
            Write("--html", _htmlPath, WhatIfPage.Of(input, outcome));
            return;
        }

        using TimelinePage? page = TimelinePage.Open(_htmlPath, terminal);
        page?.Replay(outcome.WhatIf.Scenario, outcome.ShownRun.Seed, WhatIfPage.AroundTimeline(input, outcome));
    }

    private void Write(string option, string file, string text) =>
        OptionFile.WithPath(option, file, terminal.CurrentDirectory, path =>
    {
        File.WriteAllText(path, text);
        return true;
    });
}
