using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>Builds and sends this server's announcements.</summary>
internal sealed class Announcer(ThisServer self, MemberDirectory members, ServerOutbox outbox, JoinWish wish, Formation formation)
{
    /// <summary>Sends the default announcement.</summary>
    public void Announce(ServerAddress address, bool wantsAnswer) =>
        Announce(address, Describe(address) with { WantsAnswer = wantsAnswer });

    /// <summary>Sends an announcement to whichever server is at an address.</summary>
    public void Announce(ServerAddress address, Announcement announcement) =>
        outbox.Send(default, default, address, Lane.Datagram, ServerMessage.Of(announcement));

    /// <summary>
    /// Requests admission without abandoning bootstrap. The address may be an alias of the server that bootstraps the cluster.
    /// </summary>
    public void AskAsFounder(ServerAddress address)
    {
        if (!address.IsSameAs(self.Options.Address))
        {
            Announce(address, Describe(formation.First.Writer) with { WantsAnswer = true, Intent = JoinIntent.Asks });
        }
    }

    /// <summary>Responds to an announcement, with the rejection reason if there is one.</summary>
    public void Answer(in Envelope envelope, Announcement question, string rejection = "")
    {
        bool asks = question.Intent == JoinIntent.Asks;
        bool isAboutJoin = asks || question.Intent == JoinIntent.Invites || rejection.Length > 0;
        Announce(envelope.FromAddress, Describe(envelope.FromAddress) with
        {
            AskedAt = isAboutJoin ? envelope.ToAddress : default,
            LeaderAt = self.Raft.Leader.IsNone ? default : members.AddressOf(self.Raft.Leader),
            Rejection = rejection,
            Applied = question.AwaitedSkip is null ? default : self.Raft.Status.Applied,
        });
    }

    /// <summary>Builds the default announcement for a receiver.</summary>
    public Announcement Describe(ServerAddress receiver) => Describe(receiver, members.OwnEntry);

    private Announcement Describe(ServerAddress receiver, in ConfiguredServer own) => new()
    {
        Name = self.Options.Name,
        Region = self.Options.Region,
        Version = self.Options.Version,
        RaftProtocol = AutopilotView.RaftProtocol,
        Meta = self.Options.Meta,
        IsEmpty = self.IsEmpty,
        PeerListHash = formation.First.ListHash,
        Met = formation.AgreesToForm && receiver.IsSameAs(formation.First.Writer) ? formation.First.MetPeers : [],
        AddedAt = own.AddedAt,
        ConfiguredAddress = members.Places.AddressLeft(own),
        Intent = wish.Intent,
        CommandLevel = ClusterCommand.ClockLevel,
        CodeVersion = self.CodeVersion,
        Skips = self.Skips.Agreed,
        AwaitedSkip = self.Skips.Awaited,
    };
}
