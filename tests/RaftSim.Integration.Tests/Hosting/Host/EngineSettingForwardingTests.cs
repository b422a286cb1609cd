using System.Reflection;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests that settings are declared once, in Core, and forwarded by the option types outside it.</summary>
public sealed class EngineSettingForwardingTests : IDisposable
{
    // The host itself uses these settings, or converts them to tags.
    private static readonly string[] _ofTheHost =
    [
        nameof(RaftServerOptions.Ephemeral),
        nameof(RaftServerOptions.Bind), nameof(RaftServerOptions.DataFolder), nameof(RaftServerOptions.Transport),
        nameof(RaftServerOptions.Engine), nameof(RaftServerOptions.Tcp), nameof(RaftServerOptions.Certificates),
        nameof(RaftServerOptions.RedundancyZone), nameof(RaftServerOptions.UpgradeVersion),
        nameof(RaftServerOptions.LeaderPriority), nameof(RaftServerOptions.PruneDelay),
        nameof(RaftServerOptions.NonVotingServer),
    ];

    // The host provides these values to the engine.
    private static readonly string[] _ofTheEngine =
        [nameof(ServerOptions.WallClockOrigin), nameof(RaftOptions.Self), nameof(RaftOptions.Codec)];

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Every_setting_reaches_the_running_engine()
    {
        RaftServerOptions options = new() { Name = "s", DataFolder = _directory.Path };
        options.Meta["zone"] = "a";
        options.Join.Add(new ServerAddress("other:1"));
        PropertyInfo[] settings = [.. typeof(RaftServerOptions).GetProperties()
            .Where(property => property.CanWrite && !_ofTheHost.Contains(property.Name, StringComparer.Ordinal))];
        AssertEach(settings, setting =>
        {
            object? usual = setting.GetValue(options);
            setting.SetValue(options, DifferentValue(usual));
            Assert.NotEqual(usual, setting.GetValue(options));
        });
        options.Peers.Add(new ListedPeer(options.Name, options.Address));
        LoopbackHub hub = new();
        options.Transport = received => hub.Connect(options.Address, received);
        await using ServerHost host = new(options);
        await TestReport.Current.Add(host).StartAsync().DefaultTimeout();

        object self = Field(Field(host, "_node"), "_self");
        object server = Value(self, "Options")!;
        object raft = Field(Field(self, "_raft"), "_options");

        AssertEach(settings, setting => Assert.Equal(setting.GetValue(options), Value(server, setting.Name)));
        Assert.Equal(options.Meta, Value(server, nameof(options.Meta)));
        Assert.Equal(options.Peers, Value(server, nameof(options.Peers)));
        Assert.Equal(options.Join, Value(server, nameof(options.Join)));
        AssertEach(Settings(typeof(RaftOptions)), name => Assert.Equal(Value(server, name), Value(raft, name)));
    }

    [Theory]
    [InlineData(typeof(RaftOptions), typeof(ServerOptions))]
    [InlineData(typeof(ServerOptions), typeof(RaftServerOptions))]
    public void Every_engine_setting_is_exposed_in_the_outer_options(Type inner, Type outer) =>
        AssertEach(Settings(inner), name => Assert.NotNull(outer.GetProperty(name)));

    private static IEnumerable<string> Settings(Type options) =>
        options.GetProperties().Select(property => property.Name).Except(_ofTheEngine, StringComparer.Ordinal);

    // Returns a different value. Half of a default is valid for every existing number.
    private static object DifferentValue(object? usual) => usual switch
    {
        bool isOn => !isOn,
        int number => (number / 2) + 1,
        long number => (number / 2) + 1,
        ulong number => (number / 2) + 1,
        Duration span => (span / 2) + new Duration(1),
        "" => "57-9f3a12c4",
        string text => text + "x",
        ServerId => new ServerId("another"),
        ServerAddress => new ServerAddress("another:1"),
        AutopilotConfig config => config with { MinQuorum = 5 },
        _ => throw new NotSupportedException($"say here what another {usual?.GetType()} is"),
    };

    private static object? Value(object options, string name) => options.GetType().GetProperty(name)!.GetValue(options);

    private static object Field(object owner, string name) =>
        owner.GetType().GetField(name, BindingFlags.Instance | BindingFlags.NonPublic)!.GetValue(owner)!;
}
