using System.Threading.Channels;
using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
using Microsoft.Extensions.Logging.Abstractions;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>
/// What a server provides to its engine, for tests of the engine's components. Servers are numbered from 1. The election timeout
/// is so long that DotNext never begins an election, and no request times out.
/// </summary>
internal sealed class EngineHost : IAsyncDisposable
{
    public static readonly Duration ElectionTimeout = Duration.Seconds(3_600);

    private readonly TempDirectory _directory = new();
    private readonly LoopbackTransport _transport;
    private readonly Channel<bool> _wakes = Channel.CreateUnbounded<bool>();
    private volatile Exception? _failure;

    public EngineHost(int number, LoopbackHub? hub = null)
    {
        Number = number;
        ServerAddress address = new(NameOf(number));
        _transport = (hub ?? new()).Connect(address, static _ => { });
        Options = new()
        {
            Name = $"s{number}",
            Address = address,
            Peers = [],
            WallClockOrigin = default,
            ElectionTimeout = ElectionTimeout,
            HeartbeatInterval = Duration.Milliseconds(25),
        };
        Services = new()
        {
            Name = Options.Name,
            Address = address,
            Folder = Path.Combine(_directory.Path, "dotnext"),
            Transport = _transport,
            Clock = static () => default,
            Wake = () => _wakes.Writer.TryWrite(true),
            Fail = failure => _failure = failure,
            Loggers = NullLoggerFactory.Instance,
        };
    }

    public int Number { get; }

    public ServerOptions Options { get; }

    public EngineServices Services { get; }

    /// <summary>The error with which the engine has stopped its server.</summary>
    public Exception? Failure => _failure;

    public static ServerId IdOf(int number) => new($"s{number}");

    public static DiskId DiskOf(int number) => new(1, (ulong)number);

    /// <summary>Returns the address of a server, which is also the name of an initial one in DotNext.</summary>
    public static string NameOf(int number) => $"s{number}:1";

    public static MemberList MembersOf(params int[] numbers) => MemberList.Of(numbers.Select(NameOf));

    /// <summary>Returns the sorted numbers of the members.</summary>
    public static int[] NumbersOf(MemberList members) => [.. members.Names.Select(static name => name[1] - '0').Order()];

    /// <summary>Returns the entry of a configuration in which the first servers are voters.</summary>
    public static LogEntry ConfigurationOf(int voters, ulong index = 1)
    {
        Configuration servers = new([.. Enumerable.Range(1, voters).Select(static number =>
            new ConfiguredServer(IdOf(number), new(NameOf(number)), DiskOf(number), Suffrage.Voter, new(1)))]);
        return new(new(index), new(1), EntryKind.Configuration, NamedByAddress(servers).Payload);
    }

    /// <summary>Names the servers like those of an initial configuration, or like release 0.5.0.</summary>
    public static NamedConfiguration NamedByAddress(Configuration servers, bool hasNonVoters = false) =>
        NamedConfiguration.Decode(WireCodec.Configurations.Encode(servers)).Next(servers, hasNonVoters);

    /// <summary>Stores commands with these terms at an index, as a follower does.</summary>
    public static Task ReceiveAsync(GatedLog log, long index, params long[] terms) =>
        ReceiveAsync(log, index, [.. terms.Select(Command)]);

    /// <summary>Stores entries at an index, as a follower does.</summary>
    public static async Task ReceiveAsync(GatedLog log, long index, params BufferedEntry[] entries)
    {
        await using LogEntryProducer<BufferedEntry> message = new(entries);
        await ((IAuditTrail<IRaftLogEntry>)log).AppendAsync(message, index, skipCommitted: true, CancellationToken.None);
    }

    /// <summary>Commits the entries through an index, and waits until DotNext has applied them.</summary>
    public static async Task CommitAsync(DotNextNode node, long index)
    {
        await ((IAuditTrail)node.Log).CommitAsync(index, CancellationToken.None);
        await node.Log.WaitForApplyAsync(index).AsTask().WaitAsync(TestBed.Timeout);
    }

    public static BufferedEntry Command(long term) => new(term, new byte[] { 1 }) { CommandId = (int)EntryKind.Command };

    public static BufferedEntry EntryOf(MemberList members, long term = 1) => new(term, members.Bytes) { IsConfiguration = true };

    public static BufferedEntry EntryOf(NamedConfiguration configuration, long term = 1) =>
        new(term, configuration.Payload) { CommandId = (int)EntryKind.Configuration };

    /// <summary>Returns the state of a server that has stored a step of its bootstrap, and perhaps a configuration.</summary>
    public ConsensusStart StartAt(ulong state, params LogEntry[] entries) =>
        new(Options, IdOf(Number), DiskOf(Number), new() { HardState = new(new(state), default), Entries = entries }, default);

    /// <summary>Creates the files of a node, which is not started.</summary>
    public async Task<DotNextNode> OpenAsync(MemberList members, long version)
    {
        DotNextNode node = new(Services, Options, DiskOf(Number), default, (members, version));
        Assert.True(await node.ReplayTask.WaitAsync(TestBed.Timeout));
        return node;
    }

    public Task StartedAsync(DotNextNode node) => WokenUntilAsync(() => node.IsStarted);

    /// <summary>Checks a condition whenever the engine wakes its server, until it holds.</summary>
    public async Task WokenUntilAsync(Func<bool> holds)
    {
        while (!holds())
        {
            await _wakes.Reader.ReadAsync().AsTask().WaitAsync(TestBed.Timeout);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _transport.DisposeAsync();
        _directory.Dispose();
    }
}
