using System.Globalization;
using System.Text.Json.Nodes;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the sources of a cluster's autopilot settings. Source: the table config; Nomad's agent.</summary>
public sealed class AutopilotSettingsTests : IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly SortedDictionary<string, string> _environment = new(StringComparer.Ordinal);

    public void Dispose() => _directory.Dispose();

    // The file contains the base values, and the environment overrides them.
    [Fact]
    public async Task A_stronger_source_overrides_what_it_sets()
    {
        JsonObject input = LoadCase("environment-over-file", out JsonNode expected);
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

    // Between them, the cases use each option of Nomad's set-config. Durations are read back as Go writes them.
    [Theory]
    [InlineData("options-over-file")]
    [InlineData("options-over-defaults")]
    public async Task An_option_overrides_only_its_own_setting(string name)
    {
        JsonObject input = LoadCase(name, out JsonNode expected);
        Configure(input["file"]!.DeepClone().AsObject());

        (JsonNode settings, string error) = await SettingsAsync(
            ["--ephemeral", .. input["args"]!.AsArray().Select(arg => $"{arg}")]);

        Assert.Equal("", error);
        AssertEach(expected.AsObject(), set => Assert.Equal($"{set.Key} {set.Value}", $"{set.Key} {settings[set.Key]}"));
    }

    // ClusterStateTests runs the cases of the stored record.
    [Fact]
    public void Every_case_of_the_table_is_run()
    {
        string[] here = ["environment-over-file", "options-over-file", "options-over-defaults"];
        string[] stored =
        [
            "store-replaces-the-whole-record", "store-cas-at-the-modify-index", "store-cas-past-the-modify-index",
            "store-cas-no-config", "create-index-preserved",
        ];
        Assert.Equal(
            [.. here.Concat(stored).Order(StringComparer.Ordinal)],
            EvaluateCases.Of("config").Select(one => one.Name).Order(StringComparer.Ordinal));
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

    private static JsonObject LoadCase(string name, out JsonNode expected)
    {
        (_, JsonObject input, expected) = EvaluateCases.Of("config").Single(one => one.Name == name);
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
