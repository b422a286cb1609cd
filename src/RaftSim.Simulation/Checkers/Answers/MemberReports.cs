using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks what a server says about the others: to callers, and as the leader in its roster. A leader reports what it has heard
/// itself. A follower adds exactly what the roster says. Source: docs/TRANSPORT.md, "The roster".
/// </summary>
internal sealed class MemberReports(SimWorld world, PerServer<Voices> voices) : IJudge
{
    /// <summary>The name of the rule.</summary>
    public const string Rule = "member-reports";

    private readonly Rosters _rosters = new(voices);

    // The followers of one round mostly get the same part, which is judged once.
    private (int Server, MonoTime At, ulong Since) _judged;

    /// <inheritdoc/>
    public string Name => "member-reports";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if ((observation.Changes & (RaftChanges.Role | RaftChanges.Term | RaftChanges.Configuration)) != RaftChanges.None)
        {
            _rosters.ForgetReports(observation.Server);
            if (observation.BecameLeader)
            {
                _rosters.ForgetCopy(observation.Server);
            }
        }
    }

    /// <inheritdoc/>
    public void Stopped(int server) => _rosters.ForgetCopy(server);

    /// <summary>Records a server's answer to a request for stats, before the leader handles it.</summary>
    public void Hear(SimServer server, in Envelope envelope, StatsReply reply) => _rosters.Hear(server, envelope, reply);

    /// <summary>Judges a request for stats, or records the answer, even if the network refuses it.</summary>
    public void Offered(SimServer server, in Envelope envelope)
    {
        MonoTime now = server.TimeAt(world.Timeline.Now);
        if (envelope.Message.Body is StatsReply reply)
        {
            _rosters.Report(server.Number, reply, now);
        }
        else if (envelope.Message.Body is StatsRequest { Roster: { } part })
        {
            RaftStatus status = server.Node!.Raft!.Status;
            if (_rosters.Send(server.Number, status.Term, envelope.To, part) is { } roster
                && _judged != (server.Number, now, part.Since))
            {
                _judged = (server.Number, now, part.Since);
                if (WhyFalse(server, [.. roster.Values], status, now) is { } objection)
                {
                    throw new ViolationException(Name, $"server {server.Number} sends a roster, but {objection}");
                }
            }
        }
    }

    /// <inheritdoc/>
    public string? Decided(TakenRequest taken, ServerReply reply) => reply switch
    {
        AgentReply agent => WhyFalse(taken.Server, agent.Members, taken.Status, taken.Now) ?? WhyReplaced(agent.Members),
        RaftConfigurationReply shown => shown.Servers.Where(one => !MayBeCalled(taken, one))
            .Select(static one => $"{one.Id} is not called {one.Node}, or has another protocol").FirstOrDefault(),
        _ => null,
    };

    /// <summary>Returns whether an answer that there is no leader names exactly the voters that are silent.</summary>
    public bool NamesSilentVoters(TakenRequest taken, string text)
    {
        (Voices heard, RaftStatus status) = (voices[taken.Server.Number], taken.Status);
        MonoTime recent = taken.Now + (taken.Server.Options.AnnounceInterval * -3);
        return !text.StartsWith("No cluster leader", StringComparison.Ordinal) || status.Configuration.Servers.ToArray().All(
            one => text.Contains($"({one.Address})", StringComparison.Ordinal)
                ? IsOtherVoter(one) && !(heard.AnnouncedBy(one.Id, taken.Now) is { } last
                    && last.Sender.Disk == one.Disk && last.At >= recent)
                : !IsOtherVoter(one) || heard.IsHeardSince(one.Id, recent));

        bool IsOtherVoter(ConfiguredServer one) => one.Suffrage == Suffrage.Voter && one.Id != status.Self;
    }

    private static string? WhyReplaced(IReadOnlyList<AgentMember> members) => members
        .Where(left => left.Status == NodeStatus.Left && members.Any(other => other.Status != NodeStatus.Left
            && (other.Address == left.Address
                || (left.Node is not "(unknown)" && string.Equals(other.Node, left.Node, StringComparison.Ordinal)))))
        .Select(static left => $"{left.Id} has left, and another server has its address or its name").FirstOrDefault();

    private static bool IsSame(AgentMember one, AgentMember other) =>
        one with { Meta = other.Meta, Status = other.Status } == other
        && one.Meta.Count == other.Meta.Count && !one.Meta.Except(other.Meta).Any();

    private static AgentMember Describe(Voices.Announced heard) =>
        new(heard.Sender.Id, $"{heard.Said.Name}.{heard.Said.Region}", heard.Sender.Address, default)
        {
            Region = heard.Said.Region,
            Version = heard.Said.Version,
            RaftProtocol = heard.Said.RaftProtocol,
            Meta = heard.Said.Meta,
        };

    private string? WhyFalse(SimServer server, IReadOnlyList<AgentMember> members, RaftStatus status, MonoTime now)
    {
        HasJudged = true;
        ServerId[] ids = [.. members.Select(static member => member.Id)];
        if (!ids.SequenceEqual(ids.Concat(status.Configuration.Servers.ToArray().Select(static one => one.Id))
            .Append(status.Self).Distinct().Order()))
        {
            return "the members must include itself and its configuration, each once, ordered by id";
        }

        foreach (AgentMember member in members)
        {
            if (!MayHaveStatus(server, member, status, now))
            {
                return $"{member.Id} is not {member.Status}";
            }

            if (member.Id != status.Self && !MayBeDescribed(server, member, status, now))
            {
                return $"the latest that it has heard of {member.Id} is not {member.Node} {member.Version} at {member.Address} "
                    + "with those tags";
            }
        }

        return null;
    }

    // A server is alive if it was heard within the failure timeout. For that long, the word of a leader counts, too.
    private bool MayHaveStatus(SimServer server, AgentMember member, in RaftStatus status, MonoTime now)
    {
        Voices heard = voices[server.Number];
        MonoTime recent = now + (server.Options.FailureTimeout * -1);
        bool isConfigured = status.Configuration.TryFind(member.Id, out ConfiguredServer configured);
        bool leads = status.Role == RaftRole.Leader;
        bool trusts = leads ? heard.Leads.Term != status.Term || heard.Leads.Since >= recent : status.LeaderContact >= recent;
        bool hasRoster = _rosters.TryFind(server.Number, member.Id, out AgentMember? told, out _) && !leads;
        if (member.Status == NodeStatus.Alive)
        {
            // The entry that adds a server may come before the roster.
            return member.Id == status.Self || heard.IsHeardSince(member.Id, recent)
                || (trusts && (!hasRoster || (told is null ? isConfigured : told.Status == NodeStatus.Alive)));
        }

        // A leader of an old release sends no roster, and then the last one runs out.
        bool isTold = trusts && hasRoster && told?.Status == NodeStatus.Alive && world.Options.OldRelease is null;
        bool isHeard = heard.IsAlone(member.Id)
            && (heard.AnnouncedBy(member.Id, now)?.At >= recent || (isConfigured && heard.AnsweredAt(configured, now) >= recent));
        return member.Id != status.Self && !isTold && !isHeard
            && member.Status == (isConfigured ? NodeStatus.Failed : NodeStatus.Left);
    }

    // Of an announcement and the roster, the newer one counts. After the failure timeout, the roster may count again.
    private bool MayBeDescribed(SimServer server, AgentMember member, in RaftStatus status, MonoTime now)
    {
        Voices heard = voices[server.Number];
        Voices.Announced? own = heard.AnnouncedBy(member.Id, now);
        if (status.Role == RaftRole.Leader)
        {
            return own is null || heard.Leads.Term != status.Term || own.At <= heard.Leads.Since || IsSame(member, Describe(own));
        }

        if (!_rosters.TryFind(server.Number, member.Id, out AgentMember? told, out MonoTime toldAt) || told is null)
        {
            return true;
        }

        return own is null
            ? heard.HasHeard(member.Id) || IsSame(member, told)
            : IsSame(member, Describe(own)) || (told.Version.Length > 0 && IsSame(member, told)
                && (own.At <= toldAt || now - own.At > server.Options.FailureTimeout));
    }

    private bool MayBeCalled(TakenRequest taken, RaftConfigurationServer shown)
    {
        Voices heard = voices[taken.Server.Number];
        return shown.Address == taken.Server.Options.Address || heard.AnnouncedBy(shown.Id, taken.Now) is not { } own
            || own.Sender.Address != shown.Address || (shown.Node, shown.RaftProtocol) == (Describe(own).Node, "3");
    }
}
