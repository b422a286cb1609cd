using System.CommandLine;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging.Abstractions;
using RaftSim.Cli;
using RaftSim.Cli.Commands;
using RaftSim.Cli.Settings;
using RaftSim.Cli.Syntax;
using RaftSim.Http;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>
/// Gives mutated settings to the code that reads and checks them. No server is started with them, so no address is used.
/// </summary>
[Deterministic]
[TestGroup(TestGroup.CpuBound)]
public sealed class SettingsFuzzTests : IDisposable
{
    private const string AppSettings = """
        { "RaftSim": {
          "Name": "s1", "DataDir": "data", "Rpc": "127.0.0.1:4647", "Peers": ["s1=127.0.0.1:4647", "s2=[::1]:4657"],
          "ElectionTimeout": "1.5s", "MaxTrailingLogs": 250, "CleanupDeadServers": true, "UpgradeVersion": "1.2.3" } }
        """;

    private static readonly Fuzz _fuzz = new(BytesPerByte: 500, FixedBytes: 2 << 20) { Count = 1_000, ErrorLengthMax = 1_500 };

    // Each has a setting in each line. A server that is not ephemeral would need a data directory.
    private static readonly string[] _settings =
    [
        "name=s1\nephemeral=true\nrpc=127.0.0.1:4647\npeers=s1=127.0.0.1:4647,s2=[::1]:4657,s3=c.example:4667\nid=one",
        "name=s4\ndata-dir=data\nrpc=0.0.0.0:4647\nadvertise=d.example:4647\njoin=127.0.0.1:4647,[::1]:1\nengine=dotnext",
        "name=s1\nephemeral=true\nredundancy-zone=a\nupgrade-version=1.2.3\nredundancy-zones=a,b\nupgrade-versions=1.2,2",
        .. KnownSettings.OfServer.Concat(KnownSettings.OfCluster)
            .Where(static setting => setting.Property is { Name: not nameof(RaftServerOptions.Ephemeral) })
            .DistinctBy(static setting => setting.Name, StringComparer.Ordinal).Chunk(8)
            .Select(static some => string.Join('\n', some.Select(static one => $"{one.Name}={one.Default}"))),
    ];

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    private Terminal Terminal => new() { Out = TextWriter.Null, Error = TextWriter.Null, CurrentDirectory = _directory.Path };

    [Fact]
    public void Any_value_gives_options_or_a_one_line_error() => (_fuzz with { Count = 4_000 }).Texts(_settings, text =>
    {
        Dictionary<string, string> variables = new(StringComparer.Ordinal);
        foreach (string[] pair in $"name=s1\nephemeral=true\n{text}".Split('\n').Select(static line => line.Split('=', 2)))
        {
            variables[Setting.VariablePrefix + pair[0].ToUpperInvariant().Replace('-', '_')] = pair[^1];
        }

        return Refusal(() => Use(SettingValues.Read([], Terminal with { Environment = variables })));
    });

    // The same for appsettings.json.
    [Fact]
    public void Any_file_of_settings_gives_options_or_a_one_line_error() => _fuzz.Json([AppSettings], text =>
    {
        Write("appsettings.json", text);
        return Refusal(() => Use(SettingValues.Read([], Terminal)));
    });

    // The same for the section that a program passes to AddRaftServer.
    [Fact]
    public void Any_section_gives_options_or_a_one_line_error() => _fuzz.Texts(
        [
            "Name=s1\nBind=127.0.0.1:4647\nPeers=s1=127.0.0.1:4647,s2=b.example:4657\nElectionTimeout=1.5s\nId=one\nMeta:zone=a",
            "Name=s1\nPeers:0:Name=s1\nPeers:0:Address=127.0.0.1:4647\nPeers:1=s2=127.0.0.1:4657\nSnapshotChunkBytes=4096",
            "Name=s4\nJoin:0=127.0.0.1:4647\nAddress=d.example:1\nInitialAutopilot:MinQuorum=3\nHeartbeatInterval=50ms",
        ],
        static text =>
        {
            IConfigurationRoot section = new ConfigurationBuilder().AddInMemoryCollection(text.Split('\n')
                .Select(static line => line.Split('=', 2)).DistinctBy(static pair => pair[0], StringComparer.OrdinalIgnoreCase)
                .Select(static pair => KeyValuePair.Create(pair[0], pair.ElementAtOrDefault(1)))).Build();
            RaftServerOptions options = new();
            IReadOnlyList<string> problems = ConfigurationBinding.Bind(section, options);
            return (problems.Count > 0 ? problems : options.Problems()) is [string first, ..] ? CommandLine.FormatError(
                first) : null;
        });

    // The same for the file of tokens and policies.
    [Fact]
    public void Any_access_file_gives_tokens_or_a_one_line_error()
    {
        const string Sample = """
            { "Policies": { "read": "operator { policy = \"read\" }" }, // who may look
              "Tokens": [ { "Name": "a", "Secret": "a-secret-of-more-than-16-characters", "Policies": [ "read" ] },
                { "SecretSha256": "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08", "Type": "management",
                  "ExpirationTime": "2030-01-01T00:00:00Z" } ] }
            """;
        SettingValues values = SettingValues.Read([new(KnownSettings.AclFile, "access.json")], Terminal);
        _fuzz.Json([Sample], text =>
        {
            Write("access.json", text);
            return Refusal(() => new AccessFile(values, Terminal, NullLogger.Instance).Apply(new()));
        });
    }

    // The same for the addresses that `raftsim cluster` keeps in its directory.
    [Fact]
    public void Any_layout_gives_addresses_or_a_one_line_error()
    {
        SettingValues values = SettingValues.Read([], Terminal);
        _fuzz.Json(["""{"Http":["127.0.0.1:4646","[::1]:4656"],"Raft":["127.0.0.1:4647","[::1]:4657"],"Founders":1}"""], text =>
        {
            Write("cluster.json", text);
            return Refusal(() => ClusterLayout.Resolve(values, _directory.Path).AddressesOf(2));
        });
    }

    [Fact]
    public void Any_command_line_is_parsed_or_explained()
    {
        RootCommand root = CommandLine.CreateRoot(Terminal);
        SingleDashOptions dashes = new(root);
        _fuzz.Texts(
            [
                "server --name s1 --ephemeral --election-timeout=2s", "operator snapshot inspect -json a.snap",
                "simulate --seeds 1..10 --servers 3 --faults all", "storage inspect --data-dir s1 --entries 1..20",
                "operator autopilot set-config -cleanup-dead-servers=false -min-quorum 3", "what-if --stop 2 --seed 7",
            ],
            text =>
            {
                // An argument that begins with @ names a file to read.
                ParseResult parsed = root.Parse(dashes.Normalize(text.Replace('@', '_').Split(' ')));
                return parsed.Errors.Count > 0 ? CommandLine.FormatError(ParseErrors.Explain(parsed)) : null;
            });
    }

    private static void Use(SettingValues values)
    {
        ServerSettings.OfServer(values);
        ServerSettings.EndPoint(values, KnownSettings.Http);
        HttpLimits limits = new();
        ServerSettings.Set(values, limits);
        values.ThrowIfInvalid(limits.Problems());
        ServerSettings.ApplyTags(values, 0, ClusterLayout.Resolve(values, directory: null).Count, new RaftServerOptions());
    }

    private static string? Refusal(Action read)
    {
        try
        {
            read();
            return null;
        }
        catch (UsageException e)
        {
            return CommandLine.FormatError(e.Message);
        }
    }

    private void Write(string name, string text) =>
        File.WriteAllBytes(Path.Combine(_directory.Path, name), Encoding.UTF8.GetBytes(text));
}
