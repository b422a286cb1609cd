using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>Addresses the messages of this server and passes them to the transport.</summary>
internal sealed class ServerOutbox(ThisServer self, MemberDirectory members, ITransport transport)
{
    private readonly List<ServerId> _unreachable = [];

    /// <summary>Sends a message. False means that it will certainly not arrive, as to a server that is too old.</summary>
    public bool Send(
        ServerId to, DiskId disk, ServerAddress address, Lane lane, ServerMessage message, bool omitsCluster = false) =>
        (message.Kind == ServerMessageKind.Announcement || !members.IsTooOld(to, disk, address))
        && transport.TrySend(new Envelope
        {
            Cluster = omitsCluster ? default : self.Cluster,
            From = self.Id,
            FromDisk = self.Disk,
            FromAddress = self.Options.Address,
            To = to,
            ToDisk = disk,
            ToAddress = address,
            Lane = lane,
            Message = message,
        });

    /// <summary>Sends a message to a configured server at its effective address.</summary>
    public bool Send(in ConfiguredServer server, Lane lane, ServerMessage message) =>
        Send(server.Id, server.Disk, members.AddressOf(server), lane, message);

    /// <summary>Sends a response to the exact process that sent the request.</summary>
    public void Respond(in Envelope request, Lane lane, ServerMessage message) =>
        Send(request.From, request.FromDisk, request.FromAddress, lane, message);

    /// <summary>
    /// Sends a message to a server by its id. Servers outside the configuration, such as a removed candidate, are addressed at
    /// their last known address.
    /// </summary>
    public bool SendTo(ServerId id, Lane lane, ServerMessage message)
    {
        if (self.Raft.Configuration.TryFind(id, out ConfiguredServer server))
        {
            return Send(server, lane, message);
        }

        return members.Table.FindLatest(id) is { } member && Send(member.Id, member.Disk, member.Address, lane, message);
    }

    /// <summary>
    /// Sends a message to the address that the leader was last heard from. A server that is catching up may only know an old
    /// configuration.
    /// </summary>
    public bool SendToLeader(ServerId id, Lane lane, ServerMessage message) => members.FindLeader(id) is { } leader
        ? Send(leader.Id, leader.Disk, leader.Address, lane, message)
        : SendTo(id, lane, message);

    /// <summary>Sends the consensus engine's messages. <see cref="ReportUnreachable"/> must be called afterwards.</summary>
    public void SendAll(ReadOnlySpan<RaftMessage> messages)
    {
        foreach (ref readonly RaftMessage message in messages)
        {
            if (!SendRaft(message) && message.Kind == RaftMessageKind.Append)
            {
                _unreachable.Add(message.To);
            }
        }
    }

    /// <summary>
    /// Reports to the consensus engine, after its output has been read, the servers to which entries could not be sent.
    /// </summary>
    public void ReportUnreachable(MonoTime now)
    {
        foreach (ServerId server in _unreachable)
        {
            self.Raft.ReportUnreachable(server, now);
        }

        _unreachable.Clear();
    }

    /// <inheritdoc cref="ITransport.Reroute"/>
    public bool Reroute(ServerAddress address) => transport.Reroute(address);

    // Sends a response only to the requester, not to a predecessor or successor with the same id. The configuration that this
    // server knows may be older, or newer, than the request.
    private bool SendRaft(in RaftMessage message)
    {
        Lane lane = message.Kind == RaftMessageKind.Append ? Lane.Bulk : Lane.Control;
        if (message.Kind is RaftMessageKind.PreVote or RaftMessageKind.Vote)
        {
            // Only a candidate at its configured address can refer to the entry that added it.
            ConfiguredServer localEntry = members.LocalEntry;
            LogIndex addedAt = members.Addresses.PreviousAddress(localEntry).IsNone ? localEntry.AddedAt : LogIndex.Zero;
            return SendTo(message.To, lane, ServerMessage.Of(message with { AddedAt = addedAt }));
        }

        if (!message.Disk.IsNone && members.Table.Find(message.To, message.Disk) is { } requester)
        {
            return Send(requester.Id, requester.Disk, requester.Address, lane, ServerMessage.Of(message));
        }

        // This acknowledgement is not the response to a message: a snapshot was installed.
        return message.Kind == RaftMessageKind.AppendReply
            ? SendToLeader(message.To, lane, ServerMessage.Of(message))
            : SendTo(message.To, lane, ServerMessage.Of(message));
    }
}
