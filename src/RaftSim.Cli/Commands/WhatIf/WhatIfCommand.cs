using System.CommandLine;
using RaftSim.Cli.Advisor;
using RaftSim.Cli.Api;
using RaftSim.Simulation.Scenarios;
using RaftSim.Simulation.Stories;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary><c>raftsim what-if</c>: simulates a scenario, and prints a verdict, a report and advice.</summary>
internal sealed class WhatIfCommand(ParseResult parsed, Terminal terminal)
{
    private readonly string? _page = parsed.GetValue(WhatIfOptions.Html);

    // Null with --json, which prints nothing until the end.
    private readonly WhatIfReport? _report =
        parsed.GetValue(WhatIfOptions.Json) ? null : new(ApiOptions.ShowInColour(parsed, terminal));

    /// <summary>Creates the command.</summary>
    public static Command Create(Terminal terminal)
    {
        Command command = new("what-if", "Shows what would happen to a cluster if servers failed or settings changed.\n\n"
            + "Runs the scenario in the simulator with 200 seeds. Reports whether the cluster survives, the most common outcome "
            + "and the worst one. If the cluster is lost or an expectation fails, tries remedies and prints those that work. "
            + "Ctrl+C prints the result of the runs so far.\n\n"
            + "Examples:\n"
            + "  raftsim what-if --servers 5 --stop 2 --cleanup-dead-servers false\n"
            + "  raftsim what-if --kill leader --restart-after 30s\n"
            + "  raftsim what-if --list\n"
            + "  raftsim what-if lose-two-servers --product nomad\n"
            + "  raftsim what-if --from http://127.0.0.1:4646 --stop leader\n"
            + "  raftsim what-if --from http://127.0.0.1:4646 --html check-up.html")
        {
            WhatIfOptions.Question,
        };
        foreach (Option option in WhatIfOptions.All)
        {
            command.Add(option);
        }

        ApiOptions.AddAccessTo(command);
        command.SetAction((parsed, cancellation) => new WhatIfCommand(parsed, terminal).RunAsync(cancellation));
        return command;
    }

    private async Task<int> RunAsync(CancellationToken cancellation)
    {
        if (parsed.GetValue(WhatIfOptions.List))
        {
            string[][] rows = [.. WhatIfExamples.Names.Select(static name =>
                (string[])[name, new WhatIfQuestion(name, WhatIfExamples.Read(name)).Title])];
            Output.Columns.Print(terminal.Out, "", rows);
            return 0;
        }

        (WhatIfArguments arguments, bool isCheckUp) = Complete(WhatIfArguments.Of(parsed));
        _ = SeedList.Of(arguments);
        WhatIfSubject subject = await ReadAsync(arguments, cancellation);
        AskedQuestion question = subject.Ask(arguments);
        if (question.HasEvents == isCheckUp)
        {
            throw new UsageException(isCheckUp
                ? $"--check-up: {subject.Source} must describe only a cluster, without events or 'expect' lines"
                : $"{subject.Source}: contains no events: add a line such as 'at 10s stop any 1', or use --check-up");
        }

        TimelinePage.Require(_page, terminal);
        Save(subject, question);
        _report?.Print(subject);
        WhatIfRuns runs = new(ApiOptions.Show(parsed, terminal));
        string? error = isCheckUp ? Examine(subject, question, runs) : Answer(subject, question, runs);
        return error is null ? 0 : throw new UsageException(error);
    }

    // Chooses between a single scenario and the check-up, and makes that mode's defaults explicit.
    private static (WhatIfArguments, bool IsCheckUp) Complete(WhatIfArguments arguments)
    {
        bool hasEvent = WhatIfOptions.Events.Any(option => arguments.ValueOf(option) is not null);
        Option? asking = WhatIfOptions.Events.Append(WhatIfOptions.RestartAfter)
            .FirstOrDefault(option => arguments.ValueOf(option) is not null);
        bool isCheckUp = arguments.Has(WhatIfOptions.CheckUp)
            || (arguments.Question is null && asking is null && arguments.ValueOf(WhatIfOptions.From) is not null);
        if (!isCheckUp)
        {
            return (hasEvent || arguments.Question is not null ? arguments : arguments.With(WhatIfOptions.Stop, "1"), false);
        }

        if (asking is not null)
        {
            throw new UsageException($"--check-up: runs its own scenarios, so it cannot be used with {asking.Name}");
        }

        bool hasSeeds = (arguments.ValueOf(WhatIfOptions.Seed) ?? arguments.ValueOf(WhatIfOptions.Seeds)) is not null;
        arguments = arguments.Without(WhatIfOptions.CheckUp);
        return (hasSeeds ? arguments : arguments.With(WhatIfOptions.Seeds, SeedList.OfCheckUp), true);
    }

    private async Task<WhatIfSubject> ReadAsync(WhatIfArguments arguments, CancellationToken cancellation)
    {
        WhatIfSubject subject = WhatIfSubject.Open(arguments.Question, terminal);
        if (arguments.ValueOf(WhatIfOptions.From) is not { } address)
        {
            return subject;
        }

        IEnumerable<string> ignored = ((Option[])[WhatIfOptions.Servers, WhatIfOptions.Zones])
            .Where(option => arguments.ValueOf(option) is not null)
            .Select(static option => $"{option.Name} is ignored, because the servers were read; --more-servers adds some.");
        using OperatorClient client = ApiOptions.Connect(parsed, terminal, "--from", address);
        WhatIfCluster read = await WhatIfCluster.ReadAsync(client, cancellation);
        return subject with
        {
            Cluster = read.Cluster,
            Servers = read.Servers,
            MayHideDeath = read.MayHideDeath,
            Found = read.Found,
            Assumed = [.. read.Assumed, .. ignored],
        };
    }

    private void Save(WhatIfSubject subject, AskedQuestion question)
    {
        if (parsed.GetValue(WhatIfOptions.Save) is { } file)
        {
            string title = question.Title.Length > 0 ? question.Title : "A saved cluster";
            string[] comments = [title, .. subject.Doubt, .. subject.Found, .. subject.Assumed];
            string lines = question.Scenario.ToString().Replace("\nsettled\n", "\n", StringComparison.Ordinal);
            string head = string.Concat(comments.Select(static text => $"# {Output.PlainText.Cell(text)}\n"));
            Write("--save", file, $"{head}settled\n{lines}");
        }
    }

    // Returns the error message that the command exits with, or null on success.
    private string? Answer(WhatIfSubject subject, AskedQuestion question, WhatIfRuns runs)
    {
        if (WhatIfOutcome.Of(subject, question, runs, "") is not { } outcome)
        {
            return $"interrupted after 0 of {SeedList.Of(question.Arguments).Length} runs";
        }

        _report?.Print(outcome);
        outcome = outcome.Advised(subject, runs);
        if (_report is null)
        {
            terminal.Out.WriteLine(WhatIfJson.Of(subject, outcome));
        }
        else if (outcome.Advice is { } advice)
        {
            _report.Print(advice, "Advice");
        }

        WritePage(subject, outcome);
        int broken = outcome.Answer.FromBest.Count(static story => story.Broken.Count > 0 || story.Result.Violation is not null);
        return outcome switch
        {
            { IsPartial: true } => $"interrupted after {outcome.Answer.Count} of {outcome.Planned} runs",
            { Advice.IsPartial: true } => "interrupted before all remedies were tried",
            _ => broken > 0 ? $"{broken} of {outcome.Answer.Count} runs did not go as expected" : null,
        };
    }

    private string? Examine(WhatIfSubject subject, AskedQuestion cluster, WhatIfRuns runs)
    {
        CheckUp checkUp = CheckUp.Run(subject, cluster, runs);
        if (_report is null)
        {
            terminal.Out.WriteLine(WhatIfJson.Of(subject, checkUp));
        }

        _report?.Print(checkUp);
        if (_page is not null)
        {
            Write("--html", _page, WhatIfPage.Of(subject, checkUp));
        }

        return checkUp switch
        {
            { IsPartial: true } => "interrupted before the check-up was complete",
            { Passes: false } => $"the check-up failed: {string.Join("; ", checkUp.Failures.Select(static one => one.Title))}",
            _ => null,
        };
    }

    // The model of Nomad records no timeline.
    private void WritePage(WhatIfSubject subject, WhatIfOutcome outcome)
    {
        if (_page is not null && outcome.Question.Product != Product.RaftSim)
        {
            Write("--html", _page, WhatIfPage.Of(subject, outcome));
        }
        else if (_page is not null)
        {
            using TimelinePage page = TimelinePage.Open(_page, terminal)!;
            RunStory worst = outcome.Question.Scenario.Tell(outcome.Answer.Worst.Seed, page.Watch);
            page.Write(worst.Result, WhatIfPage.Above(subject, outcome, worst));
            terminal.Error.WriteLine($"--html {_page}: on that page the scenario starts at {RunStory.Round(worst.StartedAt)}");
        }
    }

    private void Write(string option, string file, string text) => OptionFile.Use(option, file, terminal.Folder, path =>
    {
        File.WriteAllText(path, text);
        return true;
    });
}
