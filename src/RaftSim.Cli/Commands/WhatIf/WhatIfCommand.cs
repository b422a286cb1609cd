using System.CommandLine;
using System.CommandLine.Completions;
using System.Globalization;
using RaftSim.Cli.Syntax;
using RaftSim.Simulation;
using RaftSim.Simulation.Stories;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary><c>raftsim what-if</c>: asks the simulator what would happen, and prints it as a story.</summary>
internal static class WhatIfCommand
{
    private const int RunsMax = 100_000;

    private static readonly Argument<string?> _question = new("question")
    {
        Description = "A file with the question, or the name of an example. docs/WHAT_IF.md describes the language.",
        HelpName = "FILE|NAME",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private static readonly Option<bool> _list = ApiOptions.Flag("list", "Lists the examples.");

    private static readonly Option<string?> _from = ApiOptions.Value("from", "URL",
        "Simulates a copy of a running RaftSim or Nomad cluster: reads its servers, voters, zones, versions and settings from "
            + "the HTTP address of any server, and changes nothing there.");

    private static readonly Option<string?> _servers = ApiOptions.Value("servers", "N", "How many servers. Default: 3.");

    private static readonly Option<string?> _zones = ApiOptions.Value(
        "zones", "N", "How many redundancy zones the servers are spread over. Default: none.");

    private static readonly Option<string?> _stop = ApiOptions.Value("stop", "WHO",
        "The servers that stop at 10s: a number of randomly chosen servers, leader, any-zone, or names separated by commas. "
            + "Default: 1, if nothing else happens.");

    private static readonly Option<string?> _isolate = ApiOptions.Value(
        "isolate", "WHO", "The servers that are cut off from the others at 10s.");

    private static readonly Option<string?> _restartAfter = ApiOptions.Value(
        "restart-after", "TIME", "The time after which the stopped and cut-off servers return.");

    private static readonly Option<string?> _upgrade = ApiOptions.Value("upgrade", "WHO",
        "The servers that are upgraded in place one after the other, starting at 10s.");

    private static readonly Option<string?> _add = ApiOptions.Value("add", "N", "How many new servers join at 20s.");

    private static readonly Option<string?> _newVersion = ApiOptions.Value("new-version", "VERSION",
        "The version of upgraded servers, by default a newer one, and of new servers, by default the old one.");

    private static readonly Option<string?> _duration = ApiOptions.Value(
        "duration", "TIME", "How long each run lasts. Default: 60s.");

    private static readonly Option<string?> _seeds = ApiOptions.Value("seeds", "A..B", "The seeds to run. Default: 1..200.");

    private static readonly Option<string?> _seed = ApiOptions.Value("seed", "N",
        "Runs only this seed, and prints all its events.");

    private static readonly Option<bool> _json = ApiOptions.Flag("json", "Prints one JSON object.");

    private static readonly Option<string?> _html = ApiOptions.Value(
        "html", "FILE", "Writes a page that shows the worst run on a timeline.");

    private static readonly Option<string?> _save = ApiOptions.Value(
        "save", "FILE", "Writes the question to a file, with the cluster of --from, so that it can be edited and run again.");

    /// <summary>Makes it.</summary>
    public static Command Create(Terminal terminal)
    {
        Command command = new("what-if", "Shows what would happen to a cluster if servers failed or settings changed.\n\n"
            + "Runs the question in the simulator with 200 seeds, and reports the most common outcome and the worst one.\n\n"
            + "Examples:\n"
            + "  raftsim what-if --servers 5 --stop 2 --cleanup-dead-servers false\n"
            + "  raftsim what-if lose-a-zone\n"
            + "  raftsim what-if --from http://127.0.0.1:4646 --stop leader")
        {
            _question, _list, _from, _servers, _zones, _stop, _isolate, _restartAfter, _upgrade, _add, _newVersion, _duration,
            _seeds, _seed, _json, _html, _save,
        };
        if (_question.CompletionSources.Count == 0)
        {
            _question.CompletionSources.Add(static _ => WhatIfExamples.Names.Select(static name => new CompletionItem(name)));
        }

        foreach ((_, Option<string?> option) in AutopilotConfigCommands.Options)
        {
            command.Add(option);
        }

        ApiOptions.AddAccessTo(command);
        command.SetAction((parsed, cancellation) => RunAsync(parsed, terminal, cancellation));
        return command;
    }

    private static async Task<int> RunAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellation)
    {
        if (parsed.GetValue(_list))
        {
            string[][] rows = [.. WhatIfExamples.Names.Select(static name =>
                (string[])[name, new WhatIfQuestion(name, WhatIfExamples.Read(name)).Title])];
            Output.Columns.Print(terminal.Out, "", rows);
            return 0;
        }

        (ulong first, int count) = ReadSeeds(parsed);
        WhatIfQuestion question = Ask(parsed, terminal);
        SimScenario? cluster = null;
        if (parsed.GetValue(_from) is { } address)
        {
            using OperatorClient client = ApiOptions.Connect(parsed, terminal, "--from", address);
            cluster = (await WhatIfCluster.ReadAsync(client, cancellation)).Cluster;
        }

        SimScenario scenario = question.Read(cluster);
        RequireEvents(scenario, parsed.GetValue(_question));
        if (parsed.GetValue(_save) is { } file)
        {
            OptionFile.Use("--save", file, terminal.Folder, path =>
            {
                string lines = scenario.ToString().Replace("\nsettled\n", "\n", StringComparison.Ordinal);
                File.WriteAllText(path, $"# {question.Title}\nsettled\n{lines}");
                return true;
            });
        }

        using TimelinePage? page = TimelinePage.Open(parsed.GetValue(_html), terminal);
        WhatIfAnswer stories = new(WhatIfRuns.Run(scenario, first, count, ApiOptions.Show(parsed, terminal)));
        WhatIfReport report = new(question.Title, stories, seed => Replay(parsed, seed));
        if (parsed.GetValue(_json))
        {
            report.PrintJson(terminal.Out);
        }
        else
        {
            report.Print(ApiOptions.ShowInColour(parsed, terminal));
        }

        if (page is not null)
        {
            RunStory worst = scenario.Tell(stories.Worst.Seed, page.Watch);
            page.Write(worst.Result);
            terminal.Error.WriteLine(
                $"--html {parsed.GetValue(_html)}: on that page the scenario starts at {RunStory.Round(worst.StartedAt)}");
        }

        return Conclude(stories, terminal);
    }

    // An empty file would be answered by a story in which nothing happens.
    private static void RequireEvents(SimScenario scenario, string? file)
    {
        string text = scenario.ToString();
        if (!text.Contains("\nat ", StringComparison.Ordinal) && text.Contains("\nfaults none\n", StringComparison.Ordinal))
        {
            throw new UsageException($"{file}: contains no events: add a line such as 'at 10s stop any 1'");
        }
    }

    private static int Conclude(WhatIfAnswer stories, Terminal terminal)
    {
        int broken = stories.FromBest.Count(static story => story.Broken.Count > 0 || story.Result.Violation is not null);
        if (broken > 0)
        {
            terminal.Error.WriteLine(string.Create(
                CultureInfo.InvariantCulture, $"error: {broken} of {stories.Count} runs did not go as expected"));
        }

        return broken > 0 ? 1 : 0;
    }

    private static WhatIfQuestion Ask(ParseResult parsed, Terminal terminal)
    {
        string? named = parsed.GetValue(_question);
        WhatIfQuestion question = named is null ? new("", "") : Open(named, terminal);
        question.Add("--servers", parsed.GetValue(_servers), $"servers {parsed.GetValue(_servers)}", "servers");
        question.Add("--zones", parsed.GetValue(_zones), $"zones {parsed.GetValue(_zones)}", "zones");
        question.Add("--duration", parsed.GetValue(_duration), $"for {parsed.GetValue(_duration)}", "for");
        foreach ((string name, Option<string?> option) in AutopilotConfigCommands.Options)
        {
            question.Add(option.Name, parsed.GetValue(option), $"autopilot {name}={parsed.GetValue(option)}");
        }

        string? stop = parsed.GetValue(_stop);
        string? isolate = parsed.GetValue(_isolate);
        string? upgrade = parsed.GetValue(_upgrade);
        string? add = parsed.GetValue(_add);
        stop = named is null && (stop ?? isolate ?? upgrade ?? add) is null ? "1" : stop;
        question.Add("--stop", stop, $"at 10s stop {Who(stop)}");
        question.Add("--isolate", isolate, $"at 10s isolate {Who(isolate)}");
        string? version = parsed.GetValue(_newVersion);
        question.Add("--upgrade", upgrade, $"at 10s upgrade {Who(upgrade)} {version ?? "newer"}");
        question.Add("--add", add, $"at 20s add {add}{(version is null ? "" : $" version {version}")}");
        AddReturn(question, parsed.GetValue(_restartAfter), isolate is not null);
        return question;
    }

    private static void AddReturn(WhatIfQuestion question, string? span, bool isIsolated)
    {
        if (span is null)
        {
            return;
        }

        if (!Duration.TryParse(span, out Duration time, out _) || time <= Duration.Zero || time > SimWorld.DurationMax)
        {
            throw new UsageException($"--restart-after {span}: must be a time above 0, such as 30s");
        }

        question.Add("--restart-after", span, $"at {Duration.Seconds(10) + time} restart all");
        question.Add("--restart-after", isIsolated ? span : null, $"at {Duration.Seconds(10) + time} heal");
    }

    // A number means any of them.
    private static string Who(string? who) => int.TryParse(who, NumberStyles.None, CultureInfo.InvariantCulture, out int count)
        ? string.Create(CultureInfo.InvariantCulture, $"any {count}")
        : (who ?? "").Replace(',', ' ');

    private static WhatIfQuestion Open(string named, Terminal terminal)
    {
        if (WhatIfExamples.Names.Contains(named, StringComparer.Ordinal) && !File.Exists(Path.Combine(terminal.Folder, named)))
        {
            return new(named, WhatIfExamples.Read(named));
        }

        if (!File.Exists(Path.GetFullPath(named, terminal.Folder)))
        {
            string hint = Mistakes.Nearest(named, WhatIfExamples.Names) is { } meant
                ? $"did you mean \"{meant}\"?"
                : "--list shows the examples";
            throw new UsageException($"\"{named}\": no such file or example; {hint}");
        }

        return new(named, OptionFile.Use("what-if", named, terminal.Folder, File.ReadAllText));
    }

    private static (ulong First, int Count) ReadSeeds(ParseResult parsed)
    {
        string? seed = parsed.GetValue(_seed);
        string? seeds = parsed.GetValue(_seeds);
        if (seed is not null && seeds is not null)
        {
            throw new UsageException($"--seed {seed}: cannot be used with --seeds {seeds}");
        }

        string range = seed is not null ? $"{seed}..{seed}" : seeds ?? "1..200";
        if (!SimulateArguments.TryReadRange(range, out ulong first, out ulong last) || last - first >= RunsMax)
        {
            throw new UsageException(seed is not null
                ? $"--seed {seed}: must be a whole number from 0 to {ulong.MaxValue}"
                : $"--seeds {seeds}: must be A..B, two whole numbers, the smaller one first, and at most {RunsMax} seeds");
        }

        return (first, (int)(last - first) + 1);
    }

    // The same command line for one seed, without secrets.
    private static string Replay(ParseResult parsed, ulong seed)
    {
        string[] left = [_seed.Name, _seeds.Name, _html.Name, _save.Name, _json.Name];
        List<string> words = [];
        string[] tokens = [.. parsed.Tokens.Select(static token => token.Value)];
        for (int i = 0; i < tokens.Length; i++)
        {
            if (!left.Contains(tokens[i], StringComparer.Ordinal))
            {
                string? option = i > 0 ? tokens[i - 1] : null;
                string word = option is "--from" ? ApiAddress.Masked(tokens[i]) : tokens[i];
                words.Add(ThisProgram.Quote(option is ApiOptions.TokenOption ? Output.Secrets.Mask : word));
            }
            else if (!string.Equals(tokens[i], _json.Name, StringComparison.Ordinal))
            {
                i++;
            }
        }

        return ThisProgram.With(string.Create(CultureInfo.InvariantCulture, $"{string.Join(' ', words)} --seed {seed}"));
    }
}
