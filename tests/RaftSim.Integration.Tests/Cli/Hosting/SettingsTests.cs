using System.Globalization;
using System.Text.Json;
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
    private static readonly Setting[] _settings = [.. KnownSettings.Common.Where(setting => setting.Property is not null)];

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    // SETTINGS.md lists the properties of RaftServerOptions that have no flag.
    [Theory]
    [InlineData(typeof(HttpLimits))]
    [InlineData(typeof(TlsOptions))]
    public void Every_property_is_declared_as_a_setting(Type options) =>
        Assert.Empty(options.GetProperties().Except(_settings.Select(setting => setting.Property)));

    [Theory]
    [InlineData("option")]
    [InlineData("variable")]
    [InlineData("key")]
    public void Every_setting_arrives_from_every_source(string source)
    {
        KeyValuePair<Setting, string>[] given = [.. _settings.Select(setting => new KeyValuePair<Setting, string>(
            setting, DifferentValue(setting)))];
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
        OperatorApiOptions api = new();
        ServerSettings.Set(values, api);

        AssertEach(given, one =>
        {
            object owner = new object[] { options, options.InitialAutopilot, limits, tls, api }.Single(one.Key.BelongsTo);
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
    private static string DifferentValue(Setting setting) => setting.Default switch
    {
        "true" => "false",
        "false" => "true",
        var usual when long.TryParse(usual, NumberStyles.None, CultureInfo.InvariantCulture, out long number) =>
            $"{(number == setting.Range?.Max ? number - 1 : number + 1)}",
        var usual when Duration.TryParse(usual, out Duration span, out _) => $"{span + Duration.Seconds(1)}",
        var usual => usual + "x",
    };
}
