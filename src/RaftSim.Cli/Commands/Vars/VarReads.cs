using System.Globalization;
using System.Text.Json.Nodes;
using RaftSim.Cli.Output;

namespace RaftSim.Cli.Commands.Vars;

/// <summary><c>raftsim var get</c>, <c>list</c> and <c>watch</c>.</summary>
internal sealed class VarReads(VarRun run)
{
    private const string Failure = "Error retrieving variable: ";
    private const string NotFound = "Variable not found";

    // Short, because a server that has vanished without closing the connection is noticed only after it.
    private static readonly Duration _wait = Duration.Seconds(10);

    private readonly Terminal _terminal = run.Terminal;

    /// <summary>Returns the query that waits for a change after a reply, and the time that its answer may take.</summary>
    public static (string Query, TimeSpan Limit) After(ApiReply? last, Duration wait) => last is { Status: 200 or 404 }
        ? ($"?index={IndexOf(last)}&wait={wait.Nanos}ns", wait.ToTimeSpan() + Retries.Usual.Attempt)
        : ("", Retries.Usual.Attempt);

    /// <summary>Prints a variable, or one of its values.</summary>
    public async Task<int> GetAsync(CancellationToken cancellation)
    {
        string format = run.Options.Format(onTerminal: "table");
        ApiReply reply = await run.Client.SendAsync(
            HttpMethod.Get, VarClient.PathOf(run.Options.Path), null, Retries.Usual, cancellation);
        VarData variable = run.Client.Found(reply, Failure) ?? throw UsageException.Whole(NotFound);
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
        const string ListFailure = "Error retrieving vars: ";
        string format = run.Options.Format(onTerminal: "table");
        ulong perPage = run.Options.Number("per-page", int.MaxValue) ?? 0;
        string query = $"?prefix={Uri.EscapeDataString(run.Options.Arguments.FirstOrDefault() ?? "")}&per_page={perPage}"
            + $"&next_token={Uri.EscapeDataString(run.Options.Text("page-token") ?? "")}";
        long start = _terminal.Time.GetTimestamp();
        ApiReply reply = await run.Client.SendAsync(HttpMethod.Get, "/v1/vars" + query, null, Retries.Usual, cancellation);
        VarData[] variables = [.. run.Client.Read<VarData?[]>(reply, ListFailure).OfType<VarData>()];
        string next = reply.Header("X-Nomad-NextToken");
        if (format is "json")
        {
            JsonArray data = [.. variables.Select(Listed)];
            JsonNode whole = perPage == 0 ? data : new JsonObject
            {
                ["Data"] = data,
                ["QueryMeta"] = new JsonObject
                {
                    ["KnownLeader"] = reply.Header("X-Nomad-KnownLeader") is "true",
                    ["LastContact"] = NumberIn(reply, "X-Nomad-LastContact") * 1_000_000,
                    ["LastIndex"] = IndexOf(reply),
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

    /// <summary>Prints each change until the user interrupts, or the program that reads the output has ended.</summary>
    public async Task<int> WatchAsync()
    {
        (string format, string path) = (run.Options.Format(onTerminal: "table"), VarClient.PathOf(run.Options.Path));
        CancellationToken interrupted = _terminal.CatchInterruption();
        ApiReply reply = await run.Client.SendAsync(HttpMethod.Get, path, null, Retries.Usual, interrupted);
        VarData? shown = run.Client.Found(reply, Failure);
        Show(shown, format, isFirst: true);
        while (!_terminal.IsOfProcess || !Posix.IsOutputClosed())
        {
            (string query, TimeSpan limit) = After(reply, _wait);
            ApiReply last = reply;
            reply = await run.Client.SendAsync(HttpMethod.Get, path + query, null, new(limit, TimeSpan.Zero), interrupted);
            bool isAway = VarClient.IsPassing(reply);
            if (isAway != VarClient.IsPassing(last))
            {
                _terminal.Error.WriteLine(
                    isAway ? CommandLine.LineOf($"Waiting for the cluster: {reply.Problem}") : "Watching again");
            }

            VarData? now = isAway ? shown : run.Client.Found(reply, Failure);
            if (GistOf(now) == GistOf(shown))
            {
                await run.Client.PauseAsync(interrupted);
            }
            else
            {
                Show(shown = now, format, isFirst: false);
            }
        }

        return 0;
    }

    private static string Lacks(string key) => $"Variable does not contain \"{key}\" item";

    private static ulong IndexOf(ApiReply reply) => NumberIn(reply, "X-Nomad-Index");

    private static ulong NumberIn(ApiReply reply, string header) =>
        ulong.TryParse(reply.Header(header), CultureInfo.InvariantCulture, out ulong number) ? number : 0;

    // In a list, Nomad's command orders the members by their names.
    private static JsonNode? Listed(VarData variable) => Ordered(JsonNode.Parse(variable.ToJson()));

    private static JsonNode? Ordered(JsonNode? node) => node is JsonObject members
        ? new JsonObject(members.Where(static member => member.Value is not null)
            .OrderBy(static member => member.Key, StringComparer.Ordinal)
            .Select(static member => KeyValuePair.Create(member.Key, Ordered(member.Value))))
        : node?.DeepClone();

    // What must differ for a variable to be printed again.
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
