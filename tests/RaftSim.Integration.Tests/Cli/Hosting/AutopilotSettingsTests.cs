using System.Globalization;
using System.Text.Json.Nodes;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the sources of a cluster's autopilot settings. Source: the published table config; Nomad's agent.</summary>
public sealed class AutopilotSettingsTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly SortedDictionary<string, string> _environment = new(StringComparer.Ordinal);

    public void Dispose() => _directory.Dispose();

    // The published case merge-agent-config passes. The file contains its base values, and the environment overrides them.
    [Fact]
    public async Task A_stronger_source_overrides_what_it_sets()
    {
        JsonObject input = Published("merge-agent-config", out JsonNode expected);
        JsonObject file = [];
        foreach ((string name, string value) in Texts(input["base"]!))
        {
            file[name] = value;
        }

        Configure(file);
        foreach ((string name, string value) in Texts(input["override"]!))
        {
            _environment[VariableOf(name)] = value;
        }

        (JsonNode settings, string error) = await SettingsAsync("--ephemeral");

        Assert.Equal("", error);
        foreach ((string name, string value) in NonEmpty(Texts(expected["result"]!)))
        {
            Assert.Equal($"{name} {value}", $"{name} {settings[name]}");
        }
    }

    // The published case flags-set passes. Each kind of option overrides the earlier value, and values are
    // written as in Go.
    [Fact]
    public async Task An_option_overrides_earlier_settings()
    {
        JsonObject input = Published("flags-set", out JsonNode expected);
        (string Flag, string Option, string Name)[] kinds =
        [
            ("b", "--cleanup-dead-servers", "CleanupDeadServers"),
            ("d", "--server-stabilization-time", "ServerStabilizationTime"),
            ("u", "--max-trailing-logs", "MaxTrailingLogs"),
        ];
        JsonObject file = [];
        foreach ((string flag, _, string name) in kinds)
        {
            JsonNode before = input["before"]![flag]!;
            file[name] = flag == "d" ? $"{new Duration(before.GetValue<long>())}" : $"{before}";
        }

        Configure(file);
        IEnumerable<string> args = input["args"]!.AsArray().Select(arg =>
            kinds.FirstOrDefault(kind => $"-{kind.Flag}" == $"{arg}").Option ?? $"{arg}");

        (JsonNode settings, string error) = await SettingsAsync(["--ephemeral", .. args]);

        Assert.Equal("", error);
        AssertEach(kinds, kind => Assert.Equal(
            $"{kind.Name} {expected["strings"]![kind.Flag]}", $"{kind.Name} {settings[kind.Name]}"));
    }

    // The published case cli-set-config-all passes. Nomad's command has an option for each setting, and this
    // program has options with the same names. Nomad's change a running cluster and these configure a new one, but the
    // result is the same.
    [Fact]
    public async Task Each_setting_has_an_option()
    {
        JsonObject input = Published("cli-set-config-all", out JsonNode expected);

        (JsonNode settings, string error) = await SettingsAsync(
            ["--ephemeral", .. input["args"]!.AsArray().Select(arg => $"-{arg}")]);

        Assert.Equal("", error);
        AssertEach(Texts(expected["config"]!), set => Assert.Equal(set.Value, $"{settings[set.Name]}"));
    }

    // No published case is forgotten. ClusterStateTests runs the cases of the record (store, derived). cli-health
    // and cli-list-peers test the human-readable output of Nomad's commands, which this program does not have; the
    // table operator-http contains their HTTP requests.
    [Fact]
    public void Every_published_case_is_run_or_listed()
    {
        string[] here = ["merge-agent-config", "flags-set", "cli-set-config-all"];
        string[] stored =
            ["store-set-roundtrip", "store-cas-wrong-index", "derived-store-cas-no-config", "derived-create-index-preserved"];
        string[] others = ["cli-health", "cli-list-peers"];
        Assert.Equal(
            [.. here.Concat(stored).Concat(others).Order(StringComparer.Ordinal)],
            EvaluateCases.Of("config", []).Select(one => one.Name).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Zero_means_not_set_but_false_is_a_value()
    {
        Configure(new()
        {
            ["MinQuorum"] = 3, ["MaxTrailingLogs"] = 0, ["ServerStabilizationTime"] = "7s", ["CleanupDeadServers"] = true,
        });
        _environment["RAFTSIM_MIN_QUORUM"] = "5";
        _environment["RAFTSIM_SERVER_STABILIZATION_TIME"] = "0";
        _environment["RAFTSIM_CLEANUP_DEAD_SERVERS"] = "false";

        (JsonNode settings, string error) = await SettingsAsync(
            "--ephemeral", "--min-quorum", "0", "--last-contact-threshold", "-1s", "--enable-redundancy-zones");

        Assert.Equal(5, settings["MinQuorum"]!.GetValue<int>());
        Assert.Equal(250, settings["MaxTrailingLogs"]!.GetValue<int>());
        Assert.Equal("7s", settings["ServerStabilizationTime"]!.GetValue<string>());
        Assert.Equal("-1s", settings["LastContactThreshold"]!.GetValue<string>());
        Assert.False(settings["CleanupDeadServers"]!.GetValue<bool>());
        Assert.True(settings["EnableRedundancyZones"]!.GetValue<bool>());
        const string Rule = "0 means not set; only the API can set it to 0";
        Assert.Equal(
            [
                $"warning: --min-quorum \"0\": {Rule}",
                $"warning: RAFTSIM_SERVER_STABILIZATION_TIME \"0\": {Rule}",
                $"warning: appsettings.json: RaftSim:MaxTrailingLogs \"0\": {Rule}",
            ],
            error.Split('\n', StringSplitOptions.RemoveEmptyEntries).Order(StringComparer.Ordinal));
    }

    // There is no warning about a zero without an effect, but an invalid value in a weaker source is still reported.
    [Fact]
    public async Task An_invalid_value_is_reported_even_if_a_zero_overrides_it()
    {
        Configure(new() { ["MaxTrailingLogs"] = "many", ["MinQuorum"] = 0 });

        string line = await InProcess.FailAsync(
            _directory.Path, null, "cluster", "--ephemeral", "--base-port", "0", "--min-quorum", "0", "--max-trailing-logs", "0");

        Assert.Equal(
            $"error: appsettings.json: RaftSim:MaxTrailingLogs \"many\": must be a number from 0 to {ulong.MaxValue}", line);
    }

    // Once there is a replicated record, no other source counts. The API replaces the record as a whole, including zeros.
    [Fact]
    public async Task The_replicated_record_wins()
    {
        (JsonNode written, _) = await SettingsAsync("--min-quorum", "2");
        Assert.Equal(2, written["MinQuorum"]!.GetValue<int>());

        (JsonNode kept, _) = await RunAsync(
            """{"MaxTrailingLogs":0,"LastContactThreshold":"3s"}""", ["--min-quorum", "4", "--max-trailing-logs", "9"]);
        Assert.Equal(2, kept["MinQuorum"]!.GetValue<int>());
        Assert.Equal(250, kept["MaxTrailingLogs"]!.GetValue<int>());

        (JsonNode replaced, _) = await SettingsAsync("--last-contact-threshold", "1s");
        Assert.Equal("3s", replaced["LastContactThreshold"]!.GetValue<string>());
        Assert.Equal(0, replaced["MaxTrailingLogs"]!.GetValue<int>());
        Assert.Equal(0, replaced["MinQuorum"]!.GetValue<int>());
    }

    private static JsonObject Published(string name, out JsonNode expected)
    {
        (_, JsonObject input, expected) = EvaluateCases.Of("config", []).Single(one => one.Name == name);
        return input;
    }

    // Returns the given settings as texts, with durations in Go's format.
    private static IEnumerable<(string Name, string Value)> Texts(JsonNode settings) =>
        from pair in settings.AsObject()
        where pair.Value is not null
        let isSpan = pair.Key is "LastContactThreshold" or "ServerStabilizationTime"
        select (pair.Key, isSpan ? new Duration(pair.Value.GetValue<long>()).ToString() : pair.Value.ToString());

    private static string VariableOf(string name) => "RAFTSIM" + string.Concat(
        name.Select(letter => char.IsUpper(letter) ? $"_{letter}" : $"{char.ToUpper(letter, CultureInfo.InvariantCulture)}"));

    private void Configure(JsonObject settings) => File.WriteAllText(
        Path.Combine(_directory.Path, "appsettings.json"), new JsonObject { ["RaftSim"] = settings }.ToJsonString());

    private Task<(JsonNode Settings, string Error)> SettingsAsync(params string[] options) => RunAsync(null, options);

    // Runs a cluster with one server. Returns its settings and warnings. If new settings are given, it sends them after
    // it has read the old ones.
    private async Task<(JsonNode Settings, string Error)> RunAsync(string? put, string[] options)
    {
        bool isNew = !Directory.Exists(Path.Combine(_directory.Path, "raftsim-data"));
        await using InProcess run = InProcess.StartWith(
            _directory.Path, _environment, ["cluster", "--servers", "1", "--base-port", "0", .. options]);
        string url = await run.Out.WaitForUrlAsync() + "/v1/operator/autopilot/configuration";
        await run.Out.WaitForAsync(isNew ? "autopilot configuration written" : "leads in term");
        string settings = await TestWeb.RequireAsync("GET", url);
        if (put is not null)
        {
            await TestWeb.RequireAsync("PUT", url, put);
        }

        Assert.Equal(0, await run.InterruptAsync());
        return (JsonNode.Parse(settings)!, run.Error.Text);
    }
}
