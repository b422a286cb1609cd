using System.Collections;
using System.Net;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using RaftSim.Autopilot;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests reading a server's options from appsettings.json and all other configuration sources of .NET.</summary>
[Deterministic]
public sealed class ConfigurationTests
{
    private const string DurationRule = ": must be a duration such as 200ms, 10s or 1m30s";

    private const string Everything = """
        {
          "Name": "s2",
          "Id": "my id",
          "DataFolder": "data/s2",
          "Bind": "[::1]:4647",
          "Address": "s2.example:4647",
          "ElectionTimeout": "2s",
          "heartbeatinterval": "00:00:00.25",
          "ReadLease": true,
          "SnapshotEntries": 7,
          "SegmentBytes": 65536,
          "Peers": [ "s1=s1.example:4647", { "Name": "s2", "Address": "s2.example:4647" }, { "Address": "10.0.0.3:4647" } ],
          "Meta": { "zone": "a", "upgrade": "1.2.3" },
          "InitialAutopilot": { "MinQuorum": 3, "ServerStabilizationTime": "1m30s", "CleanupDeadServers": false }
        }
        """;

    /// <summary>The ways in which programs can bind options.</summary>
    public enum Way
    {
        Bind,
        Get,
        Configure,
        AddRaftServer,
    }

    [Theory]
    [InlineData(Way.Bind)]
    [InlineData(Way.Get)]
    [InlineData(Way.Configure)]
    [InlineData(Way.AddRaftServer)]
    public void Every_kind_of_setting_binds(Way way)
    {
        RaftServerOptions options = Read(way, Everything);

        Assert.Empty(options.Problems());
        Assert.Equal(("s2", new ServerId("my id"), "data/s2"), (options.Name, options.Id, options.DataFolder));
        Assert.Equal(new IPEndPoint(IPAddress.IPv6Loopback, 4647), options.Bind);
        Assert.Equal(new ServerAddress("s2.example:4647"), options.Address);
        Assert.Equal(
            (Duration.Seconds(2), Duration.Milliseconds(250), true),
            (options.ElectionTimeout, options.HeartbeatInterval, options.ReadLease));
        Assert.Equal((7UL, 65536L), (options.SnapshotEntries, options.SegmentBytes));
        Assert.Equal(["s1.example:4647", "s2.example:4647", "10.0.0.3:4647"], options.Peers.Select(peer => peer.Address.Value));
        Assert.Equal(["s1", "s2", ""], options.Peers.Select(peer => peer.Name ?? ""));
        Assert.Equal(("a", "1.2.3", 2), (options.Meta["zone"], options.Meta["upgrade"], options.Meta.Count));
        AutopilotConfig expected = AutopilotConfig.Default with
        {
            MinQuorum = 3,
            ServerStabilizationTime = Duration.Seconds(90),
            CleanupDeadServers = false,
        };
        Assert.Equal(expected, options.InitialAutopilot);
        Assert.True(AutopilotConfig.Default.CleanupDeadServers, "the shared defaults were changed");
    }

    // No setting has a type that the binding does not know. It reports each of these values, or reads it.
    [Fact]
    public void Every_setting_has_a_known_type()
    {
        (string Prefix, Type Type)[] objects =
            [("", typeof(RaftServerOptions)), ("Tls:", typeof(TlsOptions)), ("InitialAutopilot:", typeof(AutopilotConfig))];
        IConfiguration all = new ConfigurationBuilder().AddInMemoryCollection(objects.SelectMany(one => one.Type.GetProperties()
            .Select(setting => KeyValuePair.Create(one.Prefix + setting.Name, (string?)"?")))).Build();

        Assert.Contains("Tls:Rpc \"?\": must be true or false", ConfigurationBinding.Bind(all, new RaftServerOptions()));
    }

    [Theory]
    [InlineData("""{ "ElectionTimeout": "soon" }""", "Raft:ElectionTimeout \"soon\"" + DurationRule)]
    [InlineData("""{ "ElectionTimeout": 2 }""", "Raft:ElectionTimeout \"2\"" + DurationRule)]
    [InlineData("""{ "ElectionTimeout": "00:02" }""", "Raft:ElectionTimeout \"00:02\"" + DurationRule)]
    [InlineData("""{ "ElectionTimeout": null }""", "Raft:ElectionTimeout null" + DurationRule)]
    [InlineData("""{ "Bind": "127.0.0.1" }""", "Raft:Bind \"127.0.0.1\": must be an IP address and port such as 127.0.0.1:4647")]
    [InlineData("""{ "Bind": "::1:4647" }""", "Raft:Bind \"::1:4647\": must be an IP address and port such as 127.0.0.1:4647")]
    [InlineData("""{ "ReadLease": "yes" }""", "Raft:ReadLease \"yes\": must be true or false")]
    [InlineData("""{ "AppendBytesMax": 1e9 }""", "Raft:AppendBytesMax \"1e9\": must be a number from -2147483648 to 2147483647")]
    [InlineData("""{ "SnapshotEntries": -1 }""", "Raft:SnapshotEntries \"-1\": must be a number from 0 to 18446744073709551615")]
    [InlineData("""{ "Name": [ "s1" ] }""", "Raft:Name: must be a single value")]
    [InlineData("""{ "Meta": "zone=a" }""", "Raft:Meta \"zone=a\": must be an object, with a key for each value")]
    [InlineData(
        """{ "InitialAutopilot": { "MinQuorum": "some" } }""",
        "Raft:InitialAutopilot:MinQuorum \"some\": must be a number from 0 to 18446744073709551615")]
    [InlineData(
        """{ "Peers": [ { "Name": "s1", "Adress": "127.0.0.1:1" } ] }""",
        "Raft:Peers:0:Adress: no such setting; the settings are Name, Address")]
    [InlineData("""{ "Engine": "etcd" }""", "Raft:Engine \"etcd\": must be builtin or dotnext")]
    public void A_value_that_cannot_be_bound_is_reported(string json, string line)
    {
        OptionsValidationException wrong = Assert.Throws<OptionsValidationException>(() => Read(Way.AddRaftServer, json));

        Assert.Equal([line], wrong.Failures);
    }

    [Theory]
    [InlineData("", typeof(RaftServerOptions))]
    [InlineData("Tls:", typeof(TlsOptions))]
    [InlineData("InitialAutopilot:", typeof(AutopilotConfig))]
    public void An_empty_value_is_unset_or_refused_by_its_key(string prefix, Type type) => AssertEach(type.GetProperties(), one =>
    {
        IConfigurationSection section = SectionOf("""{ "Name": "s1" }""");
        string unset = ValueOf(Read(Way.AddRaftServer, section));
        section[prefix + one.Name] = "";
        try
        {
            Assert.Equal(unset, ValueOf(Read(Way.AddRaftServer, section)));
        }
        catch (OptionsValidationException refused)
        {
            Assert.StartsWith($"Raft:{prefix}{one.Name}", Assert.Single(refused.Failures), StringComparison.Ordinal);
        }

        string ValueOf(RaftServerOptions options)
        {
            object[] owners = [options, options.Tls, options.InitialAutopilot];
            object? value = one.GetValue(owners.Single(type.IsInstanceOfType));
            return value is ICollection items ? $"{items.Count} items" : $"{value}";
        }
    });

    [Fact]
    public void Unknown_keys_are_named_without_their_values()
    {
        const string Json = """{ "A": "secret", "B": 1, "C": 1, "D": 1, "Transport": 1, "ElectionTimeout": "x" }""";

        OptionsValidationException wrong = Assert.Throws<OptionsValidationException>(() => Read(Way.AddRaftServer, Json));

        Assert.Equal(2, wrong.Failures.Count());
        Assert.StartsWith("Raft:ElectionTimeout \"x\": ", wrong.Failures.First(), StringComparison.Ordinal);
        Assert.StartsWith(
            "Raft:A, Raft:B, Raft:C and 2 more: no such setting; the settings are DataFolder, ",
            wrong.Failures.Last(),
            StringComparison.Ordinal);
        Assert.Contains(", Name, Region, ", wrong.Failures.Last(), StringComparison.Ordinal);
        Assert.DoesNotContain("secret", wrong.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Way.Bind, "ElectionTimeout", "soon")]
    [InlineData(Way.Get, "Bind", "here")]
    [InlineData(Way.Configure, "FailureTimeout", "5")]
    public void The_binder_of_NET_names_what_it_cannot_convert(Way way, string key, string value)
    {
        InvalidOperationException wrong = Assert.Throws<InvalidOperationException>(
            () => Read(way, $$"""{ "{{key}}": "{{value}}" }"""));

        Assert.Contains($"'{value}' at 'Raft:{key}'", wrong.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("{ }", "Name \"\": must be letters, digits, '-', '_' and '.', not empty")]
    [InlineData("""{ "Name": null }""", "Name null: must be letters, digits, '-', '_' and '.', not empty")]
    [InlineData("""{ "Name": "s1", "Region": null }""", "Region null: must be letters, digits, '-', '_' and '.', not empty")]
    [InlineData("""{ "Name": "s1", "Version": null }""", "Version null: must not be empty")]
    [InlineData("""{ "Name": "s1", "Bind": null }""", "Bind null: must be an IP address and port such as 127.0.0.1:4647")]
    [InlineData("""{ "Name": "s1", "Meta": { "zone": null } }""", "Meta:zone null: must not be null")]
    [InlineData(
        """{ "Name": "s1", "Bind": "127.0.0.1:1", "Peers": [ "s1=127.0.0.1:1", "s2" ] }""",
        "Peers \"s2\": must be NAME=HOST:PORT or HOST:PORT")]
    [InlineData(
        """{ "Name": "s1", "Bind": "127.0.0.1:1", "Peers": [ "s1=127.0.0.1:1", { "Name": "s2" } ] }""",
        "Peers \"s2\": must have an address")]
    public void A_missing_setting_is_reported_in_one_line(string json, string line) =>
        Assert.Equal([line], Read(Way.Bind, json).Problems());

    // All peers can be given in one text, because environment variables and options have no lists.
    [Fact]
    public void Peers_may_be_one_string()
    {
        const string Json = """{ "Name": "s1", "Bind": "[::1]:4647", "Peers": "s1=[::1]:4647, s2.example:4647" }""";

        RaftServerOptions options = Read(Way.AddRaftServer, Json);

        Assert.Equal(
            [new("s1", new ServerAddress("[::1]:4647")), new ListedPeer("", new ServerAddress("s2.example:4647"))],
            options.Peers);
    }

    [Fact]
    public void Peers_in_one_string_replace_those_of_a_file()
    {
        IConfigurationSection section = new ConfigurationBuilder()
            .AddInMemoryCollection([new("Raft:Peers:0", "s1=10.0.0.1:4647"), new("Raft:Peers:1", "s2=10.0.0.2:4647")])
            .AddInMemoryCollection([new("Raft:Peers", "s1=10.0.0.3:4647")])
            .Build().GetSection("Raft");
        RaftServerOptions options = new();
        Assert.Empty(ConfigurationBinding.Bind(section, options));
        Assert.Equal([new("s1", new ServerAddress("10.0.0.3:4647"))], options.Peers);
    }

    [Fact]
    public void Broken_rule_names_the_key()
    {
        OptionsValidationException wrong = Assert.Throws<OptionsValidationException>(
            () => Read(Way.AddRaftServer, """{ "Name": "s1", "Region": "a b" }"""));

        Assert.Equal(["Raft:Region \"a b\": must be letters, digits, '-', '_' and '.', not empty"], wrong.Failures);
    }

    [Fact]
    public void Code_can_change_what_was_bound()
    {
        ServiceCollection services = new();
        services.AddRaftServer(
            SectionOf("""{ "Name": "s1", "Region": "here" }"""), options => options.Region += options.Name);
        using ServiceProvider provider = services.BuildServiceProvider();

        Assert.Equal("heres1", provider.GetRequiredService<IOptions<RaftServerOptions>>().Value.Region);
    }

    [Theory]
    [InlineData("Raft:Join", "Raft:Join:0")]
    [InlineData("Raft:Join:0", "Raft:Join")]
    public void Of_a_list_and_a_text_the_stronger_source_counts(string weaker, string stronger)
    {
        IConfiguration root = new ConfigurationBuilder()
            .AddInMemoryCollection([new("Raft:Name", "s1"), new(weaker, "weak:1")])
            .AddInMemoryCollection([new(stronger, "strong:1")]).Build();
        using ServiceProvider services =
            new ServiceCollection().AddSingleton(root).AddRaftServer(root.GetSection("Raft")).BuildServiceProvider();

        Assert.Equal([new("strong:1")], services.GetRequiredService<IOptions<RaftServerOptions>>().Value.Join);
    }

    private static RaftServerOptions Read(Way way, string json) => Read(way, SectionOf(json));

    private static RaftServerOptions Read(Way way, IConfigurationSection section)
    {
        ServiceCollection services = new();
        RaftServerOptions options = new();
        switch (way)
        {
            case Way.Bind:
                section.Bind(options);
                return options;
            case Way.Get:
                return section.Get<RaftServerOptions>()!;
            case Way.Configure:
                services.Configure<RaftServerOptions>(section);
                break;
            default:
                services.AddRaftServer(section);
                break;
        }

        using ServiceProvider provider = services.BuildServiceProvider();
        return provider.GetRequiredService<IOptions<RaftServerOptions>>().Value;
    }

    private static IConfigurationSection SectionOf(string json) => new ConfigurationBuilder()
        .AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes($$"""{ "Raft": {{json}} }""")))
        .Build()
        .GetSection("Raft");
}
