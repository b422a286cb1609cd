using System.Net;
using System.Text;
using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.Membership;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using Microsoft.AspNetCore.Connections;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>
/// DotNext's node on DotNext's log. It is in standby until <see cref="ElectAsync"/>, and its requests do not time out. So its
/// timers decide when a step happens, but not its outcome.
/// </summary>
internal sealed class UnguardedServer : IConnectionFactory, IAsyncDisposable
{
    private const int ElectionMilliseconds = 250;

    private readonly Func<int, MemoryLink> _linkTo;
    private readonly WriteAheadLog _log;
    private readonly RaftCluster _node;

    /// <summary>Creates a server that is not started yet.</summary>
    /// <param name="id">Its number.</param>
    /// <param name="members">The numbers of its first members; none if it is added later.</param>
    /// <param name="directory">The directory of its log.</param>
    /// <param name="linkTo">Returns its link to the server with a number.</param>
    public UnguardedServer(int id, IEnumerable<int> members, string directory, Func<int, MemoryLink> linkTo)
    {
        _linkTo = linkTo;
        _log = Machine.OpenLog(directory);

        // The address is only a name. No socket is opened.
        Listener = new(AddressOf(id));
        RaftCluster.CustomTransportConfiguration settings = new(Listener.EndPoint, Listener, this)
        {
            ConfigurationStorage = null,
            ColdStart = false,
            Standby = true,
            LowerElectionTimeout = ElectionMilliseconds,
            UpperElectionTimeout = ElectionMilliseconds,
            HeartbeatThreshold = 0.1,
            RequestTimeout = TimeSpan.FromDays(1),
            ConnectTimeout = TimeSpan.FromDays(1),

            // A member with a full queue of rounds would count as failed.
            MaxReplicationLag = 1 << 14,
        };
        var storage = (InMemoryClusterConfigurationStorage<EndPoint>)settings.ConfigurationStorage!;
        var list = storage.CreateInitialConfigurationBuilder();
        list.UnionWith(members.Select(AddressOf));
        list.Build();
        _node = new(settings) { AuditTrail = _log };
    }

    public UnguardedMachine Machine { get; } = new();

    public MemoryListener Listener { get; }

    public long LastIndex => _log.LastEntryIndex;

    public Task StartAsync() => _node.StartAsync().DefaultTimeout();

    /// <summary>Campaigns until this server leads, and has committed the entry that begins its term.</summary>
    public async Task ElectAsync()
    {
        long last = LastIndex;
        Assert.True(await _node.RevertToNormalModeAsync().AsTask().DefaultTimeout());
        await WaitForCommitAsync(last + 1);
    }

    /// <summary>Completes when this leader has acknowledged a write.</summary>
    public Task WriteAsync(string write) =>
        _node.ReplicateAsync(Encoding.UTF8.GetBytes(write).AsMemory()).AsTask().DefaultTimeout($"the commit of \"{write}\"");

    /// <summary>Completes when this leader has appended a write, and returns the task of <see cref="WriteAsync"/>.</summary>
    public async Task<Task> BeginWriteAsync(string write)
    {
        long last = LastIndex;
        Task acknowledged = WriteAsync(write);
        await Wait.UntilAsync(() => LastIndex > last);
        return acknowledged;
    }

    /// <summary>Adds a member, and waits until it has learned that from this leader, which then uses the new list.</summary>
    public async Task AddAsync(UnguardedServer added)
    {
        Assert.True(await _node.AddMemberAsync(added.Listener.EndPoint).DefaultTimeout());
        await Wait.UntilAsync(() => added._node.Members.Any(static member => !member.IsRemote));
    }

    public Task WaitForCommitAsync(long index) => Wait.UntilAsync(() => _log.LastCommittedEntryIndex >= index);

    /// <summary>Syncs all entries, and then keeps the log from syncing or compacting.</summary>
    /// <remarks>No commit may be waiting for a sync: a second waiter makes DotNext's log end the process.</remarks>
    public async Task StallDiskAsync()
    {
        await _log.FlushAsync().DefaultTimeout();
        Task stalled = Machine.StallNextSyncAsync();

        // With nothing to sync, this only wakes the task that syncs.
        await _log.FlushAsync().DefaultTimeout();
        await stalled.DefaultTimeout();
    }

    /// <summary>Returns the content of a committed entry.</summary>
    public async Task<string> ReadCommittedAsync(long index)
    {
        await WaitForCommitAsync(index);
        using WriteAheadLog.LogEntryReader entries = await _log.ReadAsync(index, index).AsTask().DefaultTimeout();
        return await entries[0].ToStringAsync(Encoding.UTF8);
    }

    public ValueTask<ConnectionContext> ConnectAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        new(_linkTo(((IPEndPoint)endpoint).Port).Connect());

    public async ValueTask DisposeAsync()
    {
        Machine.Release();
        await _node.StopAsync().DefaultTimeout();
        await _node.DisposeAsync().AsTask().DefaultTimeout();
        await _log.DisposeAsync().AsTask().DefaultTimeout();
    }

    private static EndPoint AddressOf(int id) => new IPEndPoint(IPAddress.Loopback, id);
}
