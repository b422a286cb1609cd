using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks that servers announce themselves neither too seldom nor too often, and to the right servers (docs/TRANSPORT.md,
/// "Announcements"). A cluster recovers in spite of most such defects, only later or with a flood of messages.
/// </summary>
/// <param name="world">The world that is watched.</param>
internal sealed class Announcements(SimWorld world) : IChecker
{
    // An announcement may be answered, reported as misrouted, and rejected.
    private const int ReactionsMax = 3;

    private readonly PerServer<Speaker> _speakers = new(_ => null!);

    // The address of each server; none for one that has had several.
    private readonly Lookup<ServerId, ServerAddress> _homes = new();

    /// <inheritdoc/>
    public string Name => "announcements";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <summary>Begins to watch a new incarnation.</summary>
    public void Started(int server, ServerOptions options) => _speakers[server] = new Speaker(options);

    /// <inheritdoc/>
    public void Requested(int server, ServerRequest request) => _speakers[server].MayLeave |= request is LeaveRequest;

    /// <summary>Records a message, even if the network refuses it.</summary>
    public void Offered(int server, in Envelope envelope)
    {
        if (envelope.Message.Kind == ServerMessageKind.Announcement)
        {
            _speakers[server].Sent.Add((envelope.ToAddress, (Announcement)envelope.Message.Body!));
        }
    }

    /// <summary>Judges a step of a server that has started, after it was observed.</summary>
    /// <param name="server">The server.</param>
    /// <param name="before">Its status before the step; <see langword="null"/> if it has started in this step.</param>
    /// <param name="inputs">The inputs of the step.</param>
    public void Stepped(SimServer server, KeptStatus? before, ReadOnlySpan<ServerInput> inputs)
    {
        Speaker speaker = _speakers[server.Number];
        MonoTime now = server.TimeAt(world.Timeline.Now);
        if (before is null)
        {
            ServerId id = server.Status.Self;
            bool isHome = !_homes.TryFind(id, out ServerAddress home) || home == speaker.Options.Address;
            _homes[id] = isHome ? speaker.Options.Address : default;
            speaker.DueAt = now;
        }

        ref readonly RaftStatus earlier = ref (before ?? server.Kept).Value;
        if (earlier.LastIndex == LogIndex.Zero)
        {
            speaker.FormsUntil = now + speaker.Options.AnnounceInterval;
        }

        int causes = 0;
        foreach (ref readonly ServerInput input in before is null ? [] : inputs)
        {
            causes += input.Kind == ServerInputKind.Received && Hear(server, speaker, input.Envelope, earlier) ? 1 : 0;
        }

        RequireContent(server, speaker, earlier, inputs.Length);
        int regular = 0;
        if (now >= speaker.DueAt)
        {
            speaker.DueAt = now + speaker.Options.AnnounceInterval;
            regular = JudgeRound(server, speaker, earlier);
        }

        List<(ServerAddress To, Announcement Said)> sent = speaker.Sent;
        if (sent.Count - regular > causes * ReactionsMax && now > speaker.FormsUntil && !sent.Exists(HasOwnReason))
        {
            Fail(server, $"announces itself to {string.Join(", ", sent.Select(static one => one.To))} without a reason");
        }

        sent.Clear();
    }

    // Joins by request and agreements on a skip have timers of their own. A copy may be told of its original at any time.
    private static bool HasOwnReason((ServerAddress To, Announcement Said) sent) =>
        sent.Said is { WantsAnswer: true, Intent: JoinIntent.Invites or JoinIntent.Asks } or { AwaitedSkip: not null }
            or { TwinAt.IsNone: false };

    // Requires the answer to an announcement that wants one. Returns whether a message may cause announcements.
    private bool Hear(SimServer server, Speaker speaker, in Envelope envelope, in RaftStatus earlier)
    {
        ref readonly RaftStatus status = ref server.Status;
        if (envelope.Message.Kind != ServerMessageKind.Announcement)
        {
            return envelope.ToDisk != server.DiskId || envelope.To != status.Self;
        }

        // The server that writes the first configuration takes no messages until that is durable.
        Announcement heard = (Announcement)envelope.Message.Body!;
        bool mayBeForming = earlier.LastIndex == LogIndex.Zero
            && speaker.Options.Peers.All(peer => peer.Address.CompareTo(speaker.Options.Address) >= 0);
        if (heard.WantsAnswer && envelope.From != status.Self && !mayBeForming)
        {
            RequireSent(server, envelope.FromAddress, "wants an answer");
        }

        return heard.WantsAnswer || !heard.AskedAt.IsNone || envelope.ToAddress != speaker.Options.Address
            || !Senders.Has(status.Configuration, envelope) || !Senders.Has(earlier.Configuration, envelope);
    }

    // A member that has stopped asking for admission does not begin again while it keeps its leader and its configuration.
    // In a step with several inputs, it may have lost the leader and found it again.
    private void RequireContent(SimServer server, Speaker speaker, in RaftStatus earlier, int inputs)
    {
        ref readonly RaftStatus status = ref server.Status;
        speaker.IsContent = speaker.IsContent && inputs <= 1 && !status.Leader.IsNone
            && status.ConfigurationIndex == earlier.ConfigurationIndex && status.Term == earlier.Term;
        if (speaker.IsContent && speaker.Sent.Count > 0 && speaker.Sent.Exists(static one => one.Said.Intent == JoinIntent.Asks))
        {
            Fail(server, "is a member and follows a leader, but asks for admission");
        }
    }

    // Requires what is due at every interval. Returns how many announcements that may be.
    private int JudgeRound(SimServer server, Speaker speaker, in RaftStatus earlier)
    {
        ref readonly RaftStatus status = ref server.Status;
        if (status.Role == RaftRole.Leader && earlier.Role == RaftRole.Leader && status.Term == earlier.Term)
        {
            return 0;
        }

        bool isFirst = !speaker.HasAnnounced;
        if (speaker.MayLeave || status.Role == RaftRole.Leader || earlier.Role == RaftRole.Leader
            || status.ConfigurationIndex != earlier.ConfigurationIndex)
        {
            return int.MaxValue;
        }

        (speaker.HasAnnounced, HasJudged) = (true, true);
        if (status.Leader.IsNone)
        {
            IEnumerable<ServerAddress> listed = speaker.Options.Peers.Select(static peer => peer.Address);
            ServerId self = status.Self;
            IEnumerable<ServerAddress> members =
                status.Configuration.Servers.ToArray().Where(one => one.Id != self).Select(static one => one.Address);
            foreach (ServerAddress address in listed.Concat(members).Where(one => !one.IsSameAs(speaker.Options.Address)))
            {
                RequireSent(server, address, "is due one, because there is no leader");
            }

            return int.MaxValue;
        }

        if (status.Configuration.TryFind(status.Leader, out ConfiguredServer leader)
            && _homes.TryFind(leader.Id, out ServerAddress home) && home == leader.Address)
        {
            RequireSent(server, home, "is due one as its leader");
        }

        // An old leader sends no roster, so its followers ask all servers. One that has moved also looks for its original.
        if (isFirst || world.Options.OldRelease is not null
            || !status.Configuration.TryFind(status.Self, out ConfiguredServer own))
        {
            return int.MaxValue;
        }

        if (speaker.Sent is [.., { Said.Intent: JoinIntent.Asks }])
        {
            Fail(server, "is a member and follows a leader, but still asks for admission");
        }

        speaker.IsContent = true;
        return own.Address == speaker.Options.Address ? 1 : 2;
    }

    private void RequireSent(SimServer server, ServerAddress address, string why)
    {
        foreach ((ServerAddress to, _) in _speakers[server.Number].Sent)
        {
            if (to.IsSameAs(address))
            {
                return;
            }
        }

        Fail(server, $"sends no announcement to {address}, which {why}");
    }

    private void Fail(SimServer server, string what) => throw new ViolationException(Name, $"server {server.Number} {what}");

    // One incarnation of a server. Times are those of its clock.
    private sealed class Speaker(ServerOptions options)
    {
        /// <summary>The options that it was started with.</summary>
        public ServerOptions Options { get; } = options;

        /// <summary>The announcements of its current step.</summary>
        public List<(ServerAddress To, Announcement Said)> Sent { get; } = [];

        /// <summary>When its next round of announcements is due.</summary>
        public MonoTime DueAt { get; set; }

        /// <summary>Until when it may pass on news about a first cluster at any time.</summary>
        public MonoTime FormsUntil { get; set; }

        /// <summary>Whether it has certainly made its first round, in which it asks all servers.</summary>
        public bool HasAnnounced { get; set; }

        /// <summary>Whether it has made a round as a member with a leader, and has certainly stayed one.</summary>
        public bool IsContent { get; set; }

        /// <summary>Whether it was asked to leave. It is silent while it does.</summary>
        public bool MayLeave { get; set; }
    }
}
