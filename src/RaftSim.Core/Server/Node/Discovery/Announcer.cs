using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>Builds and sends this server's announcements.</summary>
internal sealed class Announcer(
    ThisServer self, SkipState skips, MemberDirectory members, ServerOutbox outbox, JoinState joinState, InitRequests requests,
    ClusterBootstrap bootstrap)
{
    /// <summary>Sends the default announcement.</summary>
    public void Announce(ServerAddress address, bool wantsResponse) =>
        Announce(address, Build(address) with { WantsAnswer = wantsResponse });

    /// <summary>Sends an announcement to whichever server is at an address.</summary>
    public void Announce(ServerAddress address, Announcement announcement) =>
        outbox.Send(default, default, address, Lane.Datagram, ServerMessage.Of(announcement));

    /// <summary>
    /// Requests admission without abandoning bootstrap. The address may be an alias of the server that bootstraps the cluster.
    /// </summary>
    public void RequestJoinAsInitialPeer(ServerAddress address)
    {
        if (!address.IsSameAs(self.Options.Address))
        {
            Announce(address, Build(bootstrap.First.Writer) with { WantsAnswer = true, Intent = JoinIntent.Asks });
        }
    }

    /// <summary>
    /// Asks which cluster the server at an address belongs to. The envelope has no cluster, so that no release admits the sender:
    /// a clone or a recovered server has the cluster id of servers whose log differs from its own.
    /// </summary>
    public void Inquire(ServerAddress address)
    {
        Announcement inquiry = Build(address) with
        {
            WantsAnswer = true, Intent = JoinIntent.Asks, InquiringCluster = self.Cluster, Skips = [], AwaitedSkip = null,
            PromisedSkip = null,
        };
        outbox.Send(default, default, address, Lane.Datagram, ServerMessage.Of(inquiry), omitsCluster: true);
    }

    /// <summary>Responds to an announcement, with the rejection reason if there is one.</summary>
    public void Respond(in Envelope envelope, Announcement request, string rejection = "", ReasonCode reason = ReasonCode.None) =>
        Announce(envelope.FromAddress, BuildResponse(envelope, request, rejection) with { RejectionReason = reason });

    /// <summary>Leader only: asks the sender of an announcement to repeat it, under the configuration at an index.</summary>
    public void RequestConfirmation(in Envelope envelope, Announcement request, LogIndex configuration) =>
        Announce(envelope.FromAddress, BuildResponse(envelope, request, "") with
        {
            WantsAnswer = true, IndexToConfirm = configuration,
        });

    /// <summary>Tells the sender of a message to stop. It is addressed by its ids, so no successor at its address does.</summary>
    public void RequireStop(in Envelope envelope, LogIndex commit) =>
        outbox.Respond(envelope, Lane.Datagram, ServerMessage.Of(Build(envelope.FromAddress) with { ReplacedCommit = commit }));

    /// <summary>Builds the default announcement for a receiver.</summary>
    public Announcement Build(ServerAddress receiver) => Build(receiver, members.LoggedEntry, skips.Announced);

    private Announcement Build(ServerAddress receiver, in ConfiguredServer localEntry, SkipList agreed) => new()
    {
        Name = self.Options.Name,
        Region = self.Options.Region,
        Version = self.Options.Version,
        RaftProtocol = AutopilotView.RaftProtocol,
        Meta = self.Options.Meta,
        IsEmpty = self.HasEmptyLog,
        PeerListHash = bootstrap.First.ListHash,
        Met = bootstrap.AgreesToBootstrap && receiver.IsSameAs(bootstrap.First.Writer) ? bootstrap.First.MetPeers : [],
        AddedAt = localEntry.AddedAt,
        ConfiguredAddress = members.Addresses.PreviousAddress(localEntry),
        Intent = joinState.Intent,
        MayBeAlias = self.Options.Join.Contains(receiver) && !members.IsServerAddress(receiver),
        CommandLevel = ClusterCommand.CurrentLevel,
        CodeVersion = self.CodeVersion,
        Skips = agreed.Skips,
        SkipFloor = agreed.Floor,
        AwaitedSkip = skips.AwaitedBySetting,
        PromisedSkip = skips.AwaitedBySetting is null ? skips.AwaitedByPromise : null,
        Engine = self.Options.EngineName,
        Committed = CommitToAnnounce(),
        LastTerm = self.Raft.Status.LastTerm,
        HasInitRequest = requests.HasOwn,
        OperatorJoinIndex = joinState.OperatorJoinIndex,
    };

    private Announcement BuildResponse(in Envelope envelope, Announcement request, string rejection)
    {
        bool isAboutJoin = request.Intent is JoinIntent.Asks or JoinIntent.Invites || rejection.Length > 0;
        return Build(envelope.FromAddress) with
        {
            AskedAt = isAboutJoin ? envelope.ToAddress : default,
            LeaderAt = self.Raft.Leader.IsNone ? default : members.AddressOf(self.Raft.Leader),
            Rejection = rejection,
            Applied = (request.AwaitedSkip ?? request.PromisedSkip) is null ? default : self.Raft.Status.Applied,
            ConfirmedIndex = request.IndexToConfirm,
        };
    }

    private LogPosition CommitToAnnounce() =>
        self.Raft.CommitPosition is { } commit && !RecoveryTerms.SpansRecovery(commit.Term, self.Raft.Status.LastTerm)
            ? commit
            : default;
}
