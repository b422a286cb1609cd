using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>
/// The release that some servers of a world run until they are upgraded. Such a server runs the current code behind a filter,
/// which strips from its messages whatever the release does not support. It sees no server as newer than itself, so it uses no
/// newer features.
/// </summary>
/// <param name="Level">The <see cref="Announcement.CommandLevel"/> of the release, below <see cref="NewestLevel"/>.</param>
internal sealed record OldRelease(int Level)
{
    /// <summary>The highest level that a command needs.</summary>
    public const int NewestLevel = 3;

    /// <summary>The servers that run the newest release from the start.</summary>
    public IReadOnlyList<int> Upgraded { get; init; } = [];

    /// <summary>The server that is upgraded only when the faults end; <see langword="null"/> for none.</summary>
    public int? Straggler { get; init; }

    /// <summary>Returns the lowest level of a release that understands all of a request.</summary>
    public static int LevelOf(ServerRequest request) => request switch
    {
        ReadIndexRequest or ProposeRequest { RequiredVersion: > 0 } => NewestLevel,
        RestoreSnapshotRequest { Step.Bytes: > Limits.RestoreBytesMax } => NewestLevel,
        RestoreSnapshotRequest or SaveSnapshotRequest or GetRecordsRequest or WriteRecordsRequest => 1,
        _ => 0,
    };

    /// <summary>
    /// Returns whether a world can have an old release. It cannot with a custom state machine or workload, which may need newer
    /// features. Old releases had no on-disk state machines either, so such a state machine is replaced only if the fault is
    /// requested by name.
    /// </summary>
    public static bool IsApplicable(SimOptions drawn, SimOptions adjusted, FaultPlan plan) =>
        adjusted is { UpgradedStateMachine: null, Workload: null, FatalCommand: null, LeaderJob: null }
        && adjusted.StateMachine == drawn.StateMachine && (!plan.IsSwarm || drawn.StateMachine() is TallyMachine);

    /// <summary>Draws an old release for a world. The newest one comes with the next version of the state machine.</summary>
    public static SimOptions AddTo(SimOptions options, ulong seed, int servers)
    {
        Draw draw = Draw.Of(seed, RandomStream.OldRelease);
        int last = servers - 1;
        int share = 500 * draw.Below(OldReleaseKey.UpgradedShare, 3);
        return options with
        {
            StateMachine = static () => new TallyMachine(),
            UpgradedStateMachine = static () => new TallyMachine { IsUpgraded = true },
            OldRelease = new(draw.Below(OldReleaseKey.Level, 5) / 2)
            {
                // Joining servers have the highest numbers.
                Upgraded = [.. Enumerable.Range(0, last).Where(server => draw.At(server).PerMille(Draw.OnlyValue, share))],
                Straggler = draw.PerMille(OldReleaseKey.HasStraggler, 500) ? last : null,
            },
        };
    }

    /// <summary>Returns the transport of a server that runs this release.</summary>
    public ITransport Filter(ITransport transport) => new FilteredTransport(this, transport);

    /// <summary>
    /// Strips what this release does not support from a message. Returns false if the whole message is unsupported.
    /// </summary>
    public bool TryDowngrade(ref Envelope envelope)
    {
        ServerMessage? supported = envelope.Message.Body switch
        {
            Announcement announcement => ServerMessage.Of(announcement with { CommandLevel = Level }),
            StatsRequest request => ServerMessage.Of(new StatsRequest(request.Round)),
            StatsReply reply => ServerMessage.Of(new StatsReply(reply.Round, reply.Stats) { IsDiskFull = reply.IsDiskFull }),
            ForwardedRequest { Request: QueryRequest query } forwarded =>
                ServerMessage.Of(forwarded with { Request = query with { PrefersReadIndex = false } }),
            ForwardedRequest forwarded when LevelOf(forwarded.Request) > Level => null,
            _ => envelope.Message,
        };
        envelope = envelope with { Message = supported ?? envelope.Message };
        return supported is not null;
    }

    private sealed class FilteredTransport(OldRelease release, ITransport transport) : ITransport
    {
        public bool TrySend(in Envelope envelope)
        {
            Envelope downgraded = envelope;
            return !release.TryDowngrade(ref downgraded) || transport.TrySend(downgraded);
        }

        public bool Reroute(ServerAddress address) => transport.Reroute(address);
    }

    // Draw keys for a world's old release.
    private static class OldReleaseKey
    {
        public const ushort Level = 1;
        public const ushort UpgradedShare = 2;
        public const ushort HasStraggler = 3;
    }
}
