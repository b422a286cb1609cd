using RaftSim.Cli.Output;
using RaftSim.Cli.Processes;
using RaftSim.Client;

namespace RaftSim.Cli.Commands.Vars;

/// <summary><c>raftsim var get</c>, <c>list</c> and <c>watch</c>.</summary>
internal sealed class VarReads(VarContext context)
{
    private const string NotFound = "Variable not found";
    private const ulong PageSize = 1_000;

    private readonly Terminal _terminal = context.Terminal;

    /// <summary>Prints a variable, or one of its values.</summary>
    public async Task<int> GetAsync(CancellationToken cancellation)
    {
        string format = context.Options.Format(onTerminal: "table");
        VarData variable = await context.Client.Variables.GetAsync(context.Options.Path, cancellation)
            ?? throw UsageException.Verbatim(NotFound);
        if (context.Options.Text("item") is not { } key)
        {
            VarFormatter.Print(_terminal, variable, format);
            return 0;
        }

        string value = variable.Items?.GetValueOrDefault(key) ?? throw UsageException.Verbatim(MissingItem(key));
        VarFormatter.ValueWriter(_terminal).Write(_terminal.Display is null || value.EndsWith('\n') ? value : value + "\n");
        return 0;
    }

    /// <summary>Prints the list, or one page of it.</summary>
    public async Task<int> ListAsync(CancellationToken cancellation)
    {
        string format = context.Options.Format(onTerminal: "table");
        ulong perPage = context.Options.Number("per-page", int.MaxValue) ?? 0;
        long start = _terminal.Time.GetTimestamp();
        string prefix = context.Options.Arguments.FirstOrDefault() ?? "";
        string token = context.Options.Text("page-token") ?? "";
        VarClient client = context.Client.Variables;

        // A whole list is read in pages too, because a response needs several times the memory of its variables.
        ApiResponse? response = perPage == 0 ? null : await client.PageAsync(prefix, perPage, token, cancellation);
        VarData[] variables = response is null
            ? await client.ListAsync(prefix, cancellation, token, PageSize).ToArrayAsync(cancellation)
            : VarClient.ParseList(response);
        string next = response?.Header("X-Nomad-NextToken") ?? "";
        if (format is "json")
        {
            IEnumerable<object> data = variables.Select(VarFormatter.ListEntry);
            object document = response is null ? data : new VarFormatter.Members
            {
                ["Data"] = data,
                ["QueryMeta"] = new VarFormatter.Members
                {
                    ["KnownLeader"] = response.Header("X-Nomad-KnownLeader") is "true",
                    ["LastContact"] = response.NumberHeader("X-Nomad-LastContact") * 1_000_000,
                    ["LastIndex"] = response.Index,
                    ["NextToken"] = next,
                    ["RequestTime"] = Duration.FromTimeSpan(_terminal.Time.GetElapsedTime(start)).Nanos,
                },
            };
            VarFormatter.PrintJson(_terminal.Out, document, "    ");
            return 0;
        }

        PrintRows(variables, isTerse: format is "terse");
        if (next.Length > 0)
        {
            _terminal.Error.WriteOneLine($"Next page token: {next}");
        }

        return 0;
    }

    /// <summary>Prints each change until the user interrupts or the reader of the output pipe exits.</summary>
    public async Task<int> WatchAsync()
    {
        string format = context.Options.Format(onTerminal: "table");
        (string?, string?)? lastPrintedKey = null;
        await foreach (VarData? current in context.Client.Variables.WatchAsync(
            context.Options.Path, _terminal.CatchInterruption()))
        {
            if (ChangeKeyOf(current) != lastPrintedKey)
            {
                Show(current, format, isFirst: lastPrintedKey is null);
                lastPrintedKey = ChangeKeyOf(current);
            }

            if (_terminal.OwnsProcess && Posix.IsOutputClosed())
            {
                break;
            }
        }

        return 0;
    }

    private static string MissingItem(string key) => $"Variable does not contain \"{key}\" item";

    // The variable is printed again only when this key changes.
    private (string? Item, string? Change) ChangeKeyOf(VarData? variable) => context.Options.Text("item") is { } key
        ? (variable?.Items?.GetValueOrDefault(key), null)
        : (null, (variable?.ModifyIndex, variable?.ModifyTime).ToString());

    private void Show(VarData? variable, string format, bool isFirst)
    {
        string? key = context.Options.Text("item");
        string? value = key is null ? null : variable?.Items?.GetValueOrDefault(key);
        if (variable is null || (key is not null && value is null))
        {
            _terminal.Error.WriteOneLine($"{(variable is null ? NotFound : MissingItem(key!))}; waiting for it");
            if (key is null && format is "json" && !isFirst)
            {
                _terminal.Out.WriteLine("null");
            }
        }
        else if (key is not null || format is "json")
        {
            VarFormatter.ValueWriter(_terminal).WriteLine(value ?? VarFormatter.Json(variable, indent: ""));
        }
        else
        {
            _terminal.Out.Write(isFirst ? "" : "\n");
            VarFormatter.Print(_terminal, variable, format);
        }
    }

    private void PrintRows(VarData[] variables, bool isTerse)
    {
        bool isWildcard = context.Options.Text("namespace") is "*";
        if (variables.Length == 0)
        {
            _terminal.Out.WriteLine(isTerse ? "" : "No matching variables found");
            return;
        }

        string[][] titles = isTerse ? [] : [["Namespace", "Path", "Last Updated"]];
        Columns.Print(_terminal.Out, "", [.. titles, .. variables.Select(RowOf)]);

        string[] RowOf(VarData variable) => (isTerse, isWildcard) switch
        {
            (false, _) => [variable.Namespace ?? "", variable.Path ?? "", VarFormatter.Time(variable.ModifyTime)],
            (_, true) => [variable.Namespace ?? "", variable.Path ?? ""],
            _ => [variable.Path ?? ""],
        };
    }
}
