using System.Reflection;
using System.Text;
using System.Text.Json;
using RaftSim.Autopilot;
using RaftSim.Cli.Commands;
using RaftSim.Cli.Commands.Evaluation;
using RaftSim.Cli.Commands.WhatIf;
using RaftSim.Cli.Output;
using RaftSim.Cli.Settings;
using RaftSim.Client;
using RaftSim.Http.Bodies;
using RaftSim.Integration.Tests.Documents;
using RaftSim.Server;
using RaftSim.Simulation.Scenarios;
using RaftSim.WhatIf.Advisor;
using RaftSim.Wire;

namespace RaftSim.Integration.Tests.PublicApi;

/// <summary>Follows each property of <see cref="AutopilotConfig"/> through the product, and names where it is lost.</summary>
[Deterministic]
public sealed class AutopilotSettingTests
{
    // These only display a setting, or draw a value for it, so their mention of its name is checked.
    private static readonly string[] _lists =
    [
        "src/RaftSim.Http/Ui/ClusterOverview.cs", "src/RaftSim.Http/Ui/Page/settings.js",
        "src/RaftSim.Simulation/Faults/OperatorFaults.cs", "src/RaftSim.Testing/Conformance/EnvelopeSamples.cs",
    ];

    public static TheoryData<string> Names => [.. PublicTypes.SettersOf(typeof(AutopilotConfig)).Select(one => one.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_setting_reaches_every_place(string name)
    {
        PropertyInfo property = typeof(AutopilotConfig).GetProperty(name)!;
        AutopilotConfig config = new();
        object value = property.GetValue(config) switch
        {
            bool flag => !flag,
            Duration => Duration.Seconds(7),
            _ => SampleValues.Ordinary(property.PropertyType),
        };
        property.SetValue(config, value);
        string json = value is Duration ? $"\"{value}\"" : JsonSerializer.Serialize(value);
        string body = $$"""{"LastContactThreshold":"200ms","{{name}}":{{json}}}""";

        (string Place, bool HasIt)[] places =
        [
            ("the log: raftsim.proto and AutopilotMap.cs", ThroughLog(config) == config),
            ("the HTTP request: AutopilotConfigurationPayload.cs", ThroughRequest(body) == config),
            ("the HTTP response: AutopilotConfigurationBody.cs", HasValue(ResponseFor(config))),
            ("openapi.json: AutopilotConfiguration", IsInSchema("AutopilotConfiguration")),
            ("openapi.json: AutopilotConfigurationPayload", IsInSchema("AutopilotConfigurationPayload")),
            ("the client: AutopilotConfiguration.cs", HasValue(ThroughClient(body))),
            ("set-config: AutopilotConfigCommands.cs", AutopilotConfigCommands.Options.Any(one => one.Name == name)),
            ("what-if's remedies: OptionNames.cs", WhatIfOptions.All.Any(one => one.Name == OptionNames.OfSetting(name))),
            ("the server's flag: [Setting] in AutopilotConfig.cs", KnownSettings.Common.Any(one => one.Key == name)),
            ("scenarios: ScenarioSettings.cs", ThroughScenario(config) == config),
            ("autopilot evaluate: ConfigReader.cs", ThroughEvaluate(body) == config),
            ("storage inspect: EntrySummary.cs", EntrySummary.Of(config).Any(one => one.Name == name)),
            ("the UI's switches: cost.js", value is not bool || IsInFile("src/RaftSim.Http/Ui/Page/cost.js")),
            .. _lists.Select(path => (path, IsInFile(path))),
        ];

        string[] lacking = [.. places.Where(one => !one.HasIt).Select(one => one.Place)];
        Assert.True(lacking.Length == 0, $"{name} is missing from:\n{string.Join('\n', lacking)}");

        bool HasValue(string text) => text.Contains($"\"{name}\":{json}", StringComparison.Ordinal);

        bool IsInFile(string path) => Golden.Read(path).Contains(name, StringComparison.Ordinal);

        bool IsInSchema(string schema) => ApiOperation.Component("schemas", schema)["properties"]![name] is not null;
    }

    private static AutopilotConfig ThroughLog(AutopilotConfig config)
    {
        SetAutopilotCommand command = new(config, Cas: null) { Id = default, Time = default };
        return ((SetAutopilotCommand)WireCodec.DecodeCommand(WireCodec.EncodeCommand(command))).Config;
    }

    private static AutopilotConfig ThroughScenario(AutopilotConfig config)
    {
        AutopilotConfig read = new();
        AssertEach(ScenarioSettings.Format(config).Split(' '), one => Assert.Null(ScenarioSettings.TryRead(one, ref read)));
        return read;
    }

    private static AutopilotConfig ThroughEvaluate(string body) =>
        ConfigReader.WithOverrides(new(), new(JsonElement.Parse(body)));

    private static AutopilotConfig? ThroughRequest(string body) =>
        AutopilotConfigurationPayload.TryDecode(Encoding.UTF8.GetBytes(body), out AutopilotConfig config, out _) ? config : null;

    private static string ResponseFor(AutopilotConfig config) =>
        Encoding.UTF8.GetString(AutopilotConfigurationBody.Encode(new(config, default, default), pretty: false));

    private static string ThroughClient(string body) => AutopilotConfiguration.Read(new(JsonElement.Parse(body))).ToJson();
}
