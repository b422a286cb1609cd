using System.Globalization;
using System.Reflection;
using System.Text.Json;
using RaftSim.Autopilot;
using RaftSim.Cli;
using RaftSim.Cli.Settings;
using RaftSim.Http;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the settings of the library as options, environment variables and keys of a file.</summary>
[Deterministic]
public sealed class SettingsTests : IDisposable
{
    // These settings have special options, with other names or combined from several.
    private static readonly string[] _ofTheCommands =
    [
        nameof(RaftServerOptions.Ephemeral),
        nameof(RaftServerOptions.Name), nameof(RaftServerOptions.Id), nameof(RaftServerOptions.DataFolder),
        nameof(RaftServerOptions.Bind), nameof(RaftServerOptions.Address), nameof(RaftServerOptions.Peers),
        nameof(RaftServerOptions.Meta), nameof(RaftServerOptions.InitialAutopilot), nameof(RaftServerOptions.Transport),
        nameof(RaftServerOptions.Version), nameof(RaftServerOptions.Engine), nameof(RaftServerOptions.Tcp),
        nameof(RaftServerOptions.Join), nameof(RaftServerOptions.WaitToJoin), nameof(RaftServerOptions.Tls),
        nameof(RaftServerOptions.Certificates),
        nameof(RaftServerOptions.RedundancyZone), nameof(RaftServerOptions.UpgradeVersion),
        nameof(RaftServerOptions.LeaderPriority),
        nameof(RaftServerOptions.NonVotingServer),
    ];

    private static readonly Setting[] _settings = [.. KnownSettings.Common.Where(setting => setting.Property is not null)];

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void Every_setting_of_the_library_is_offered()
    {
        IEnumerable<PropertyInfo> offered = typeof(RaftServerOptions).GetProperties()
            .Where(property => !_ofTheCommands.Contains(property.Name, StringComparer.Ordinal))
            .Concat(typeof(AutopilotConfig).GetProperties(BindingFlags.Public | BindingFlags.Instance))
            .Concat(typeof(HttpLimits).GetProperties())
            .Concat(typeof(TlsOptions).GetProperties());

        Assert.Equal(
            offered.Select(property => property.Name).Order(StringComparer.Ordinal),
            _settings.Select(setting => setting.Property!.Name).Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("option")]
    [InlineData("variable")]
    [InlineData("key")]
    public void Every_setting_arrives_from_every_source(string source)
    {
        KeyValuePair<Setting, string>[] given = [.. _settings.Select(setting => new KeyValuePair<Setting, string>(
            setting, DifferentValue(setting.Default!)))];
        if (source is "key")
        {
            File.WriteAllText(Path.Combine(_directory.Path, "appsettings.json"), JsonSerializer.Serialize(new
            {
                RaftSim = given.ToDictionary(one => one.Key.Key, one => one.Value, StringComparer.Ordinal),
            }));
        }

        SettingValues values = SettingValues.Read(source is "option" ? given : [], new Terminal
        {
            Out = TextWriter.Null,
            Error = TextWriter.Null,
            CurrentDirectory = _directory.Path,
            Environment = (source is "variable" ? given : []).ToDictionary(
                one => one.Key.Variable, one => one.Value, StringComparer.Ordinal),
        });
        RaftServerOptions options = new();
        ServerSettings.ApplyCommon(values, options, KnownSettings.Common);
        HttpLimits limits = new();
        ServerSettings.Set(values, limits);
        TlsOptions tls = new();
        ServerSettings.Set(values, tls);

        AssertEach(given, one =>
        {
            object owner = new object[] { options, options.InitialAutopilot, limits, tls }
                .Single(target => target.GetType() == one.Key.Property!.DeclaringType);
            object? value = one.Key.Property!.GetValue(owner);
            Assert.Equal(one.Value, string.Create(CultureInfo.InvariantCulture, $"{value}"), ignoreCase: true);
        });
    }

    // A setting that is not given stays unset, because a threshold for snapshots then considers the size of the state.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_default_counts_as_set_only_if_it_is_given(bool isGiven)
    {
        Setting setting = _settings.Single(one => one.Property!.Name is nameof(RaftServerOptions.SnapshotEntries));
        Terminal terminal = new() { Out = TextWriter.Null, Error = TextWriter.Null, CurrentDirectory = _directory.Path };
        RaftServerOptions options = new();
        RaftSim.Server.ServerOptions unset = options.ToServerOptions(default, default);

        ServerSettings.Set(SettingValues.Read(isGiven ? [new(setting, setting.Default!)] : [], terminal), options);

        RaftSim.Server.ServerOptions read = options.ToServerOptions(default, default);
        Assert.Equal(unset.SnapshotEntries, read.SnapshotEntries);
        Assert.Equal(isGiven, read == read with { SnapshotEntries = unset.SnapshotEntries });
    }

    // Returns a different value in the usual notation.
    private static string DifferentValue(string usual) => usual switch
    {
        "true" => "false",
        "false" => "true",
        _ when ulong.TryParse(usual, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number) => $"{(number / 2) + 1}",
        _ when Duration.TryParse(usual, out Duration span, out _) => $"{span * 2}",
        _ => usual + "x",
    };
}
