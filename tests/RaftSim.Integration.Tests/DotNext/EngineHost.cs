using System.Reflection;
using System.Runtime.CompilerServices;
using DotNext.IO.Log;
using Microsoft.Extensions.Logging.Abstractions;
using RaftSim.DotNext;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>
/// What a server provides to its engine, including the disk. Servers are numbered from 1. The election timeout
/// is so long that DotNext never begins an election, and no request times out.
/// </summary>
internal sealed class EngineHost : IAsyncDisposable
{
    public static readonly Duration ElectionTimeout = Duration.Seconds(3_600);

    private static readonly FieldInfo _memberHandlers =
        typeof(MemberStore).GetField(nameof(MemberStore.ConfigurationChanged), BindingFlags.NonPublic | BindingFlags.Instance)!;

    private readonly LoopbackTransport _transport;
    private volatile Exception? _failure;
    private object? _heldHandlers;

    public EngineHost(
        int number, Func<ServerOptions, ServerOptions>? configure = null, LoopbackHub? hub = null, ReadLimit? splits = null)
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
        Options = configure?.Invoke(Options) ?? Options;
        Disk.Recover(Options.Budget);
        Services = new()
        {
            Name = Options.Name,
            Address = address,
            Folder = "unused",
            Transport = splits is null ? _transport : new SplittingTransport(_transport, splits),
            Clock = () => Now,
            Wake = TestReport.Current.Signal,
            Fail = failure => _failure = failure,
            Loggers = NullLoggerFactory.Instance,
        };
    }

    public int Number { get; }

    public ServerOptions Options { get; }

    public EngineServices Services { get; }

    public MonoTime Now { get; set; }

    public LogDisk Disk { get; } = new();

    /// <summary>Whether <see cref="Sync"/> completes nothing from the next batch with entries on.</summary>
    public bool DiskHangs { get; set; }

    /// <summary>The node, once there is one. The host disposes it.</summary>
    public DotNextNode Node { get; set; } = null!;

    public NodeLog Log => Node.Log;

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
    public static NamedConfiguration NamedByAddress(Configuration servers, bool supportsNonVoters = false) =>
        NamedConfiguration.Decode(WireCodec.Configurations.Encode(servers)).Next(servers, supportsNonVoters);

    /// <summary>Creates server 1 of two, with an empty log and a node that is not started.</summary>
    public static EngineHost WithNode(Func<ServerOptions, ServerOptions>? configure = null)
    {
        EngineHost host = new(1, configure);
        host.Open(MembersOf(1, 2), MemberStore.Initial);
        return host;
    }

    public static BufferedEntry Command(long term) => new(term, new byte[] { 1 }) { CommandId = (int)EntryKind.Command };

    public static BufferedEntry EntryOf(MemberList members, long term = 1) => new(term, members.Bytes) { IsConfiguration = true };

    public static BufferedEntry EntryOf(NamedConfiguration configuration, long term = 1) =>
        new(term, configuration.Payload) { CommandId = (int)EntryKind.Configuration };

    /// <summary>Returns the state of a server that has stored a step of its bootstrap, and perhaps a configuration.</summary>
    public ConsensusStart StartAt(ulong state, params LogEntry[] entries) =>
        new(Options, IdOf(Number), DiskOf(Number), new() { HardState = new(new(state), default), Entries = entries }, default);

    /// <summary>Creates a node, which is not started.</summary>
    public DotNextNode Open(MemberList members, long version, bool deliversOnlyDurable = false)
    {
        Node = new(Services, StartAt(0) with { DeliversOnlyDurable = deliversOnlyDurable }, new(members, version));
        Sync();
        return Node;
    }

    /// <summary>Replaces the node with one that has only what was synced, and perhaps a snapshot or another state.</summary>
    public async Task CrashAsync(LogPosition? snapshot = null, EngineState? state = null)
    {
        await Node.DisposeAsync();
        Node = null!;
        RecoveredState stored =
            Disk.Recover(Options.Budget) with { Snapshot = snapshot is { } last ? new(last, default, default, 0) : null };
        Node = new(Services, StartAt(0) with { Recovered = stored }, state ?? EngineState.Decode(stored.EngineState!));
    }

    /// <summary>Begins to write the next batch. Returns false if there is none.</summary>
    public bool Write()
    {
        LogBatch? batch = Log.TakeWrite(Now);
        if (batch is not null)
        {
            Disk.Append(batch.Value);
        }

        return batch is not null;
    }

    public void CompleteWrites() => Log.WriteCompleted(Disk.Sync(), Now);

    /// <summary>Executes all writes and reads of the log.</summary>
    public void Sync()
    {
        while ((Write() || Disk.HasUnsyncedBatches) && !(DiskHangs && Disk.HasUnsyncedEntries))
        {
            CompleteWrites();
        }

        while (!Disk.HasUnsyncedBatches && Log.TryTakeRead(out LogIndex first, out LogIndex last))
        {
            Log.ReadCompleted(Disk.Read(first, last));
        }
    }

    /// <summary>Syncs, and waits for a call that needs that.</summary>
    public Task SyncAsync(Task pending)
    {
        Sync();
        return pending.DefaultTimeout();
    }

    /// <summary>Handles a leader's message. Completes when the node acknowledges it.</summary>
    public async Task AppendAsync(long index, params BufferedEntry[] entries)
    {
        await using LogEntryProducer<BufferedEntry> message = new(entries);
        await Node.Trail.AppendAsync(message, index, skipCommitted: true, CancellationToken.None);
    }

    /// <summary>Durably stores entries at an index, as a follower does.</summary>
    public Task ReceiveAsync(long index, params BufferedEntry[] entries) => SyncAsync(AppendAsync(index, entries));

    public Task ReceiveAsync(long index, params long[] terms) => ReceiveAsync(index, [.. terms.Select(Command)]);

    public long[] Terms() => [.. Enumerable.Range(1, (int)Log.LastEntryIndex).Select(index => Log.TermAt(index))];

    /// <summary>Makes the log that of a term's leader.</summary>
    public void Lead(long term)
    {
        Log.SetHardState(term, default);
        Log.RecordElection(term);
    }

    /// <summary>Keeps DotNext from using the lists that are stored from now on, as if its thread for that were delayed.</summary>
    public async Task HoldMemberListsAsync()
    {
        _heldHandlers = _memberHandlers.GetValue(Node.Members);
        _memberHandlers.SetValue(Node.Members, null);

        // For a change that is still in its queue, DotNext would read the latest list.
        var enqueue = (Func<ObservedMemberList, CancellationToken, ValueTask>)_heldHandlers!;
        ObservedMemberList last = new(Node.Members.List);
        await enqueue(last, CancellationToken.None);
        await last.Taken.DefaultTimeout();
    }

    public void ReleaseMemberLists()
    {
        if (Interlocked.Exchange(ref _heldHandlers, null) is { } handlers)
        {
            _memberHandlers.SetValue(Node.Members, handlers);
            Node.Members.PublishStored();
        }
    }

    public Task StartAsync(StartRole role)
    {
        TestReport.Current.Add(Describe);
        Node.Start(NameOf(Number), role);
        return SyncUntilAsync(() => Node.IsStarted);
    }

    /// <summary>Waits for a condition, and syncs before each check.</summary>
    public Task SyncUntilAsync(Func<bool> holds, [CallerArgumentExpression(nameof(holds))] string what = "") => Wait.UntilAsync(
        () =>
        {
            Sync();
            return holds();
        },
        what);

    /// <summary>Returns the server's line in the <see cref="TestReport"/>.</summary>
    public string Describe() => Node is null
        ? $"s{Number}: no node"
        : $"s{Number}: started: {Node.IsStarted}, term {Log.Term}, last won {Log.ElectedTerm}, last index {Log.LastEntryIndex}, "
            + $"durable {Log.DurableIndex}, commit {Log.LastCommittedEntryIndex}, members of {Log.Members.Version} {Failure}";

    public async ValueTask DisposeAsync()
    {
        await (Node?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _transport.DisposeAsync();
    }
}
