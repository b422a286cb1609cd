using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Wire;

/// <summary>Converts autopilot's explanation of its decisions to and from its generated classes.</summary>
internal static class ExplanationMap
{
    public static Proto.AutopilotExplanation To(AutopilotExplanationReply reply)
    {
        AutopilotExplanation explanation = reply.Explanation;
        Proto.AutopilotExplanation result = new()
        {
            Time = explanation.Time.UnixNanos,
            FirstStateTime = explanation.FirstStateTime.UnixNanos,
            StateTime = explanation.StateTime.UnixNanos,
            NextRound = explanation.NextRound.UnixNanos,
            Problem = explanation.Problem,
            Notes = { explanation.Notes },
            Commits = reply.Commits is { } commits ? To(commits) : null,
        };
        result.Servers.AddRange(explanation.Servers.Select(To));
        result.Events.AddRange(explanation.Events.Select(To));
        result.RemovedServers.AddRange(reply.RemovedServers.Select(static server =>
            new Proto.RemovedServer { Address = server.Address.ToString(), Message = server.Message, Remedy = server.Remedy }));
        return result;
    }

    public static AutopilotExplanationReply From(Proto.AutopilotExplanation explanation)
    {
        WireStrings.CheckCount(explanation.Servers.Count, "servers");
        WireStrings.CheckCount(explanation.RemovedServers.Count, "removed servers");
        if (explanation.Events.Count > Limits.AutopilotEventsMax)
        {
            throw new WireFormatException(FormattableString.Invariant(
                $"{explanation.Events.Count} events, more than {Limits.AutopilotEventsMax}"));
        }

        AutopilotExplanation result = new()
        {
            Time = new(explanation.Time),
            FirstStateTime = new(explanation.FirstStateTime),
            StateTime = new(explanation.StateTime),
            NextRound = new(explanation.NextRound),
            Problem = explanation.Problem,
            Notes = [.. explanation.Notes],
            Servers = [.. explanation.Servers.Select(From)],
            Events = [.. explanation.Events.Select(From)],
        };
        return new(result)
        {
            Commits = explanation.Commits is { } commits ? From(commits) : null,
            RemovedServers = [.. explanation.RemovedServers.Select(static server => new MembershipReason(
                MembershipReasonKind.Stranger, WireStrings.Address(server.Address), server.Message, server.Remedy))],
        };
    }

    private static Proto.CommitStats To(CommitStats commits) => new()
    {
        Span = commits.Window.Nanos,
        Count = commits.Count,
        Total = commits.TotalLatency.Nanos,
        Longest = commits.MaxLatency.Nanos,
    };

    private static CommitStats From(Proto.CommitStats commits) =>
        new(new(commits.Span), commits.Count, new(commits.Total), new(commits.Longest));

    private static Proto.ServerExplanation To(ServerExplanation server) => new()
    {
        Id = server.Id.ToString(),
        Name = server.Name,
        Address = server.Address.ToString(),
        State = EnumMap.To(server.State),
        Healthy = server.Health.Healthy,
        StableSince = server.Health.StableSince.UnixNanos,
        HealthReason = server.HealthReason,
        Outlook = server.Outlook,
        IsOwedVote = server.AwaitsPromotion,
        NonVoterReason = server.NonVoterReason,
    };

    private static ServerExplanation From(Proto.ServerExplanation server) => new()
    {
        Id = WireStrings.Id(server.Id),
        Name = server.Name,
        Address = WireStrings.Address(server.Address),
        State = EnumMap.From(server.State),
        Health = new(server.Healthy, new(server.StableSince)),
        HealthReason = server.HealthReason,
        Outlook = server.Outlook,
        AwaitsPromotion = server.IsOwedVote,
        NonVoterReason = server.NonVoterReason,
    };

    private static Proto.AutopilotEvent To(PastAutopilotEvent pastEvent) => new()
    {
        Time = pastEvent.Time.UnixNanos,
        Kind = EnumMap.To(pastEvent.Kind),
        Server = pastEvent.Server.ToString(),
        Name = pastEvent.Name,
        Text = pastEvent.Text,
    };

    private static PastAutopilotEvent From(Proto.AutopilotEvent pastEvent) => new(
        new(pastEvent.Time), EnumMap.From(pastEvent.Kind), WireStrings.Id(pastEvent.Server), pastEvent.Name, pastEvent.Text);
}
