using System.ComponentModel;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Wire;

namespace RaftSim.Server;

/// <summary>
/// An initial peer, configured by the operator. In configuration sources, it is written as <c>NAME=ADDRESS</c>, or only the
/// address.
/// </summary>
/// <param name="Name">Its name; empty if not known.</param>
/// <param name="Address">Its Raft address.</param>
[TypeConverter(typeof(InitialPeerConverter))]
public readonly record struct ListedPeer(string Name, ServerAddress Address);

/// <summary>The settings of one server, with what its host provides. The simulator's servers are configured with it.</summary>
public sealed record ServerOptions : CommonServerOptions
{
    /// <summary>Creates the default settings.</summary>
    public ServerOptions()
    {
    }

    /// <summary>Copies the settings of a server in a program.</summary>
    internal ServerOptions(CommonServerOptions settings)
        : base(settings)
    {
    }

    /// <summary>The Raft address at which other servers reach it.</summary>
    public required ServerAddress Address { get; init; }

    /// <summary>The initial peers: all servers of the cluster to bootstrap, including this one.</summary>
    public required IReadOnlyList<ListedPeer> Peers { get; init; }

    /// <summary>
    /// The addresses of members of an existing cluster. A server that belongs to no cluster sends them join requests until it is
    /// admitted. An initial peer bootstraps a cluster only if no member responds within
    /// <see cref="CommonServerOptions.FormationDelay"/>. So all servers can have the same settings. They do not bring back a
    /// server that was removed on purpose. Default: none.
    /// </summary>
    public IReadOnlyList<ServerAddress> Join { get; init; } = [];

    /// <summary>Where an operator asks for a new cluster; <see langword="null"/> for a server that needs no request.</summary>
    internal IInitRequest? InitRequest { get; init; }

    /// <summary>Whether the user's settings have initial peers without this server, so that it only joins.</summary>
    internal bool IsOutsidePeers { get; init; }

    /// <summary>Its tags (zone, upgrade version, …), in ordinal order of the keys.</summary>
    public IReadOnlyDictionary<string, string> Meta { get; init; } = SortedTags.Empty;

    /// <summary>The wall clock at <see cref="MonoTime"/> 0. It determines the timestamps of entries, and StableSince.</summary>
    public required WallTime WallClockOrigin { get; init; }

    /// <summary>Whether it is one of several initial peers that bootstrap a cluster.</summary>
    internal bool IsInitialServer => Peers is { Count: > 1 };

    /// <summary>Whether an operator's request can make it bootstrap a cluster.</summary>
    internal bool MayBootstrap => !WaitToJoin && !IsOutsidePeers;

    /// <summary>The divergence that was reported for this server when it last ran, if any.</summary>
    internal Divergence DivergenceBeforeStart { get; init; }

    /// <summary>The operator-facing name of the setting that makes this server a read replica.</summary>
    internal string ReadReplicaSetting { get; init; } = ServerTraits.NonVoterTag;

    /// <summary>Whether read replicas alone may form a cluster. What-if needs that to set up one that exists already.</summary>
    internal bool BootstrapsWithoutVoter { get; init; }

    /// <summary>The name of the consensus engine, which the server announces; empty if its host does not name it.</summary>
    internal string EngineName { get; init; } = "";

    /// <inheritdoc cref="RaftOptions.Codec"/>
    internal ConfigurationCodec Codec { get; init; } = WireCodec.Configurations;

    /// <inheritdoc cref="RaftOptions.UnloadedEntryAt"/>
    internal Func<LogIndex, LogEntry>? UnloadedEntryAt { get; init; }

    /// <summary>How long a server may make no progress in storing or applying committed entries.</summary>
    /// <remarks>
    /// An entry gets the request timeout, and the server then gets the failure timeout. The default of 15 s is enough for the
    /// largest command at 1 Mbit/s, which takes 8.4 s. The sum saturates, because neither setting has an upper limit.
    /// </remarks>
    internal Duration StallTimeout =>
        new((long)Int128.Min((Int128)RequestTimeout.Nanos + FailureTimeout.Nanos, long.MaxValue));

    /// <summary>The memory budget for the log.</summary>
    internal LogBudget Budget => new(LogMemoryBytes);

    /// <summary>The <see cref="RequestBudget"/> for pending requests. The runtime derives it from the heap limit.</summary>
    internal long RequestBytesMax { get; init; } = long.MaxValue;

    /// <summary>Only the simulator changes these.</summary>
    internal StateLimits StateLimits { get; init; } = new();

    /// <summary>
    /// Receives the ID of each request and its command ID in the log, so that the simulator can correlate them.
    /// </summary>
    internal Action<ulong, CommandId>? OnRequestAccepted { get; init; }

    /// <summary>Returns the <see cref="AvailabilityReport.CertificateProblem"/> of the transport, if it has one.</summary>
    internal Func<string?>? FindCertificateProblem { get; init; }

    /// <summary>
    /// Starts a trial connection, which ends with one <see cref="ServerInput.TrialCompleted"/>; <see langword="null"/> if the
    /// transport makes none. If a disk id is given, the server that responds must have it, and must advertise the address.
    /// </summary>
    internal Action<ServerId, ServerAddress, DiskId?>? StartTrial { get; init; }

    /// <summary>
    /// Throws an <see cref="ArgumentException"/> that names the value and the rule if a setting is out of range.
    /// </summary>
    public void Validate() => Check().ThrowIfAny();

    /// <summary>Returns the validation errors. Each line names one value and its rule; empty if all settings are valid.</summary>
    public IReadOnlyList<string> Problems() => Check().Messages;

    /// <summary>Returns the settings of the Raft engine, except its identity.</summary>
    internal RaftOptions ToRaftOptions() =>
        new(this) { Self = default, Codec = Codec, Budget = Budget, UnloadedEntryAt = UnloadedEntryAt };

    private SettingErrors Check()
    {
        SettingErrors problems = new();
        CheckCommon(problems);
        CheckMeta(problems);
        CheckPeers(problems);
        CheckJoin(problems);
        return problems;
    }

    private void CheckMeta(SettingErrors problems)
    {
        problems.Check(Meta is not null, nameof(Meta), Meta, "must not be null");
        foreach ((string key, string value) in Meta ?? SortedTags.Empty)
        {
            problems.Check(value is not null, $"{nameof(Meta)}:{key}", value, "must not be null");
        }
    }

    private void CheckPeers(SettingErrors problems)
    {
        SortedSet<ServerAddress> addresses = [];
        SortedSet<string> names = new(StringComparer.Ordinal);
        foreach (ListedPeer peer in Peers ?? [])
        {
            problems.Check(!peer.Address.IsNone, nameof(Peers), peer.Name, "must have an address");
            problems.Check(peer.Name is not null, nameof(Peers), peer.Address, "must have a name, empty if it is not known");
            problems.Check(peer.Address.IsNone || addresses.Add(peer.Address.Normalized), nameof(Peers), peer.Address,
                "must not be listed twice");
            problems.Check(string.IsNullOrEmpty(peer.Name) || names.Add(peer.Name), nameof(Peers), peer.Name,
                "must not be listed twice");
        }

        problems.Check(addresses.Contains(Address.Normalized), nameof(Peers), string.Join(", ", addresses),
            $"must include this server's own address, {Address}");
    }

    private void CheckJoin(SettingErrors problems)
    {
        IReadOnlyList<ServerAddress> join = Join ?? [];
        problems.Check(!WaitToJoin || !IsInitialServer, nameof(WaitToJoin), WaitToJoin,
            $"must not be given together with {nameof(Peers)}: a server joins a cluster or forms one");
        problems.Check(join.All(static address => !address.IsNone), nameof(Join), string.Join(", ", join), "must not be empty");
        problems.Check(join.Count == 0 || IsInitialServer || join.Any(address => !address.IsSameAs(Address)), nameof(Join),
            string.Join(", ", join), "must name a server other than this one");
    }
}
