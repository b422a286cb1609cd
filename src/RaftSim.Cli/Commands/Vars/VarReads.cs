using RaftSim.Cli.Output;
using RaftSim.Cli.Processes;
using RaftSim.Client;

namespace RaftSim.Cli.Commands.Vars;

/// <summary><c>raftsim var get</c>, <c>list</c> and <c>watch</c>.</summary>
internal sealed class VarReads(VarRun run)
{
    private const string NotFound = "Variable not found";

    private readonly Terminal _terminal = run.Terminal;

    /// <summary>Prints a variable, or one of its values.</summary>
    public async Task<int> GetAsync(CancellationToken cancellation)
    {
        string format = run.Options.Format(onTerminal: "table");
        VarData variable = await run.Client.Variables.GetAsync(run.Options.Path, cancellation)
            ?? throw UsageException.Whole(NotFound);
        if (run.Options.Text("item") is not { } key)
        {
            VarText.Print(_terminal, variable, format);
            return 0;
        }

        string value = variable.Items?.GetValueOrDefault(key) ?? throw UsageException.Whole(Lacks(key));
        VarText.Exact(_terminal).Write(_terminal.Display is null || value.EndsWith('\n') ? value : value + "\n");
        return 0;
    }

    /// <summary>Prints one page of the list.</summary>
    public async Task<int> ListAsync(CancellationToken cancellation)
    {
        string format = run.Options.Format(onTerminal: "table");
        ulong perPage = run.Options.Number("per-page", int.MaxValue) ?? 0;
        long start = _terminal.Time.GetTimestamp();
        ApiReply reply = await run.Client.Variables.PageAsync(
            run.Options.Arguments.FirstOrDefault() ?? "", perPage, run.Options.Text("page-token") ?? "", cancellation);
        VarData[] variables = VarClient.Listed(reply);
        string next = reply.Header("X-Nomad-NextToken");
        if (format is "json")
        {
            object[] data = [.. variables.Select(VarText.Listed)];
            object whole = perPage == 0 ? data : new VarText.Members
            {
                ["Data"] = data,
                ["QueryMeta"] = new VarText.Members
                {
                    ["KnownLeader"] = reply.Header("X-Nomad-KnownLeader") is "true",
                    ["LastContact"] = reply.Number("X-Nomad-LastContact") * 1_000_000,
                    ["LastIndex"] = reply.Index,
                    ["NextToken"] = next,
                    ["RequestTime"] = Duration.FromTimeSpan(_terminal.Time.GetElapsedTime(start)).Nanos,
                },
            };
            _terminal.Out.WriteLine(VarText.Json(whole, "    "));
            return 0;
        }

        PrintRows(variables, isTerse: format is "terse");
        if (next.Length > 0)
        {
            _terminal.Error.WriteLine($"Next page token: {next}");
        }

        return 0;
    }

    /// <summary>Prints each change until the user interrupts or the reader of the output pipe exits.</summary>
    public async Task<int> WatchAsync()
    {
        string format = run.Options.Format(onTerminal: "table");
        (string?, string?)? shown = null;
        await foreach (VarData? now in run.Client.Variables.FollowAsync(run.Options.Path, _terminal.CatchInterruption()))
        {
            if (GistOf(now) != shown)
            {
                Show(now, format, isFirst: shown is null);
                shown = GistOf(now);
            }

            if (_terminal.IsOfProcess && Posix.IsOutputClosed())
            {
                break;
            }
        }

        return 0;
    }

    private static string Lacks(string key) => $"Variable does not contain \"{key}\" item";

    // The variable is printed again only when this key changes.
    private (string? Item, string? Change) GistOf(VarData? variable) => run.Options.Text("item") is { } key
        ? (variable?.Items?.GetValueOrDefault(key), null)
        : (null, (variable?.ModifyIndex, variable?.ModifyTime).ToString());

    private void Show(VarData? variable, string format, bool isFirst)
    {
        string? key = run.Options.Text("item");
        string? value = key is null ? null : variable?.Items?.GetValueOrDefault(key);
        if (variable is null || (key is not null && value is null))
        {
            _terminal.Error.WriteLine($"{(variable is null ? NotFound : Lacks(key!))}; waiting for it");
            if (key is null && format is "json" && !isFirst)
            {
                _terminal.Out.WriteLine("null");
            }
        }
        else if (key is not null || format is "json")
        {
            VarText.Exact(_terminal).WriteLine(value ?? VarText.Json(variable, indent: ""));
        }
        else
        {
            _terminal.Out.Write(isFirst ? "" : "\n");
            VarText.Print(_terminal, variable, format);
        }
    }

    private void PrintRows(VarData[] variables, bool isTerse)
    {
        string[] titles = ["Namespace", "Path", "Last Updated"];
        string[][] rows =
            [.. variables.Select(static one => new[] { one.Namespace ?? "", one.Path ?? "", VarText.Time(one.ModifyTime) })];
        Range terse = run.Options.Text("namespace") is "*" ? 0..2 : 1..2;
        if (rows.Length == 0)
        {
            _terminal.Out.WriteLine(isTerse ? "" : "No matching variables found");
        }
        else
        {
            Columns.Print(_terminal.Out, "", isTerse ? [.. rows.Select(row => row[terse])] : [titles, .. rows]);
        }
    }
}
