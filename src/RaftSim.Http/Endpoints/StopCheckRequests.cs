using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>Sends the requests of a <see cref="StopCheck"/> through one server: the leader's reads, and then the check.</summary>
/// <param name="send">Sends a request through that server.</param>
/// <param name="region">Its region.</param>
internal sealed class StopCheckRequests(Func<ServerRequest, Task<ServerReply>> send, string region)
{
    /// <summary>Returns an <see cref="AgentReply"/> with the verdict, or an error. A wrong name is refused.</summary>
    /// <param name="names">The names, ids or Raft addresses of the servers that stop together.</param>
    /// <param name="reserves"><see cref="StopCheck.Reserves"/>.</param>
    public async Task<ServerReply> SendAsync(string[] names, bool reserves)
    {
        ServerReply local = await send(new GetAgentRequest()).ConfigureAwait(false);
        if (local is not AgentReply agent)
        {
            return local;
        }

        ServerReply reply = await ReadConfigurationAsync().ConfigureAwait(false);
        if (reply is not RaftConfigurationReply raft)
        {
            // Otherwise an error instead of a verdict, because another server may reach the leader.
            return names.All(name => IsThisNonVoter(name, agent))
                ? agent with { StopVerdict = new(StopVerdictKind.NoWorse, "it has no vote, and knows no leader") }
                : reply;
        }

        ServerSelector[] selected = Array.ConvertAll(names, name => Select(name, raft, agent));
        if (Array.Find(selected, static selector => selector.Server is null) is { } invalid)
        {
            return new ErrorReply(ServerErrorKind.Refused, invalid.Error);
        }

        ServerId[] stopping = Array.ConvertAll(selected, static selector => new ServerId(selector.Server!.Id));
        return await CheckAsync(stopping, raft, reserves).ConfigureAwait(false);
    }

    private async Task<ServerReply> CheckAsync(ServerId[] stopping, RaftConfigurationReply before, bool reserves)
    {
        ServerReply reply = await send(new GetAutopilotConfigRequest(Stale: false)).ConfigureAwait(false);
        if (reply is not AutopilotConfigReply settings)
        {
            return reply;
        }

        reply = await send(new GetAutopilotHealthRequest()).ConfigureAwait(false);
        if (reply is not AutopilotHealthReply health)
        {
            return reply;
        }

        StopCheck check = new(stopping, before, health.State, settings.Config) { IsHook = reserves };
        reply = await send(new GetAgentRequest { StopCheck = check }).ConfigureAwait(false);
        if (reserves && reply is AgentReply { StopVerdict.AllowsStop: true })
        {
            // Only now, so that a server that has to wait anyway does not hold up the others.
            reply = await send(new GetAgentRequest { StopCheck = check with { Reserves = true } }).ConfigureAwait(false);
        }

        if (reply is not AgentReply { StopVerdict.AllowsStop: true } allowed)
        {
            return reply;
        }

        reply = await ReadConfigurationAsync().ConfigureAwait(false);
        if (reply is not RaftConfigurationReply after)
        {
            return reply;
        }

        bool isUnchanged = after.Index == before.Index && LeaderOf(after) == LeaderOf(before);
        return isUnchanged ? allowed : allowed with { StopVerdict = StopVerdict.Reconfiguring };
    }

    private Task<ServerReply> ReadConfigurationAsync() => send(new GetRaftConfigurationRequest(Stale: false));

    private static ServerId? LeaderOf(RaftConfigurationReply raft) =>
        raft.Servers.FirstOrDefault(static server => server.IsLeader)?.Id;

    // A server that was pruned, has left or awaits admission may be named, too.
    private ServerSelector Select(string name, RaftConfigurationReply raft, AgentReply agent)
    {
        ServerSelector member = new(name, PeerResolver.LabelsOf(raft.Servers, region));
        if (!member.IsUnknown)
        {
            return member;
        }

        IEnumerable<ServerLabel> known = PeerResolver.LabelsOf([.. raft.Servers, .. raft.Absent], region)
            .UnionBy(agent.Members.Select(LabelOf), static label => label.Id, StringComparer.Ordinal);
        return new(name, known, toRemove: true);
    }

    private bool IsThisNonVoter(string name, AgentReply agent)
    {
        ServerId self = agent.Status.Self;
        bool votes = agent.Status.Configuration.IsVoter(self);
        return !votes && !new ServerSelector(name, agent.Members.Where(member => member.Id == self).Select(LabelOf)).IsUnknown;
    }

    private ServerLabel LabelOf(AgentMember member) => new(member.Id.Value, member.Node, member.Address.ToString(), region);
}
