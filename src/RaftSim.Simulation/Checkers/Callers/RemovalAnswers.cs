using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks requested removals: remove, force-leave and leave. A leader removes a server permanently only while an open request
/// targets it, and a voter only if a majority of the other voters has responded since the request. Force-leave must not
/// remove a server that responds. A rejection must have a valid cause, and the server must remain a member.
/// <see cref="OperatorAnswers"/> checks that a reported removal was committed.
/// </summary>
internal sealed class RemovalAnswers(SimWorld world, CommitHistory history, PerServer<Voices> voices) : IJudge
{
    // The requests that servers may be serving, and the client requests that are not known to be rejected.
    private readonly List<TakenRequest> _open = [];
    private readonly List<(TakenRequest Taken, Duration At)> _asked = [];
    private readonly List<(LogPosition Entry, ConfiguredServer Server, Duration At)> _removals = [];

    /// <inheritdoc/>
    public string Name => "removal-answers";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Taken(TakenRequest taken)
    {
        _open.RemoveAll(static open => !open.IsOpen);
        _open.Add(taken);
        if (taken.ForwardedIn is null)
        {
            _asked.Add((taken, world.Now));
        }
    }

    /// <inheritdoc/>
    public string? Decided(TakenRequest taken, ServerReply reply)
    {
        HasJudged = true;
        RaftStatus now = taken.Status;
        ConfiguredServer? named = Find(taken.Request, now.Self, now.Configuration);
        if (reply is ErrorReply { Kind: ServerErrorKind.NotFound })
        {
            // Until its removal is committed, a server is a member. One that autopilot has removed can still be removed
            // permanently.
            bool isKnown = named is not null || Find(taken.Request, now.Self, Committed(taken.Server, now)) is not null
                || (taken.Request is RemoveServerRequest { Id: { } id } && IsAbsent(new ServerId(id), now.Configuration));
            return isKnown || now.Role != RaftRole.Leader ? "the cluster has that server" : null;
        }

        // A request waits for a majority, a transfer or another change, and is rejected when it times out.
        bool isLast = named is { Suffrage: Suffrage.Voter } && Rulebook.Voters(now.Configuration) == 1;
        bool isSpared = IsForced(taken) && named is { Id: var spared }
            && (spared == now.Self || voices[taken.Server.Number].IsHeardSince(spared, taken.At));
        return reply is DoneReply || taken.IsLate || isLast || isSpared || !taken.Server.Node!.IsStarted
            ? null
            : "nothing prevents the removal";
    }

    /// <inheritdoc/>
    public void Replied(in ReplyObservation observation)
    {
        if (observation is
            { Request: RemoveServerRequest or LeaveRequest, Reply: ErrorReply { Kind: not ServerErrorKind.OutcomeUnknown } })
        {
            ServerRequest request = observation.Request;
            _asked.RemoveAt(_asked.FindLastIndex(one => ReferenceEquals(one.Taken.Request, request)));
            RequireAsked();
        }
    }

    /// <inheritdoc/>
    public void Ended(int server, in RaftStatus status, ReplicaLog log) => RequireAsked();

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        ref readonly RaftStatus before = ref observation.Before;
        ref readonly RaftStatus now = ref observation.Now;
        if (now.ConfigurationIndex == before.ConfigurationIndex || now.Role != RaftRole.Leader || observation.BecameLeader)
        {
            return;
        }

        foreach (ConfiguredServer server in before.Configuration.Servers)
        {
            // A server that is removed for any other reason is recorded as absent.
            if (!now.Configuration.Contains(server.Id) && !IsAbsent(server.Id, now.Configuration))
            {
                _removals.Add((new LogPosition(now.ConfigurationIndex, now.Term), server, world.Now));
                RequireAllowed(observation.Server, server, before);
            }
        }
    }

    private static bool IsForced(TakenRequest taken) => taken.Request is RemoveServerRequest { OnlyFailed: true };

    private static bool IsAbsent(ServerId id, Configuration configuration) => configuration.Absent.Any(one => one.Id == id);

    private static bool Names(ServerRequest request, ServerId asked, in ConfiguredServer server) =>
        request is RemoveServerRequest remove ? Rulebook.IsNamed(server, remove.Id, remove.Address) : server.Id == asked;

    // A server that starts in the step in which it is asked to leave had no id before.
    private static bool MayName(TakenRequest taken, in ConfiguredServer server) =>
        Names(taken.Request, taken.Before.Self.IsNone ? server.Id : taken.Before.Self, server);

    private static ConfiguredServer? Find(ServerRequest request, ServerId asked, Configuration configuration) =>
        configuration.Servers.ToArray().Where(server => Names(request, asked, server)).Cast<ConfiguredServer?>().FirstOrDefault();

    // Returns the configuration before an uncommitted one, if the observed log has both; otherwise the latest one.
    private static Configuration Committed(SimServer server, in RaftStatus now)
    {
        bool isPending = now.ConfigurationIndex > now.Commit && server.IsObserved
            && ReferenceEquals(server.Status.Configuration, now.Configuration);
        for (LogIndex index = now.ConfigurationIndex; isPending && index.Value > 1;)
        {
            index = index.Previous;
            if (server.Log.EntryAt(index) is { Kind: EntryKind.Configuration } entry)
            {
                return WireCodec.Configurations.Decode(entry.Payload);
            }
        }

        return now.Configuration;
    }

    private void RequireAllowed(int leader, ConfiguredServer removed, RaftStatus before)
    {
        string?[] objections =
        [
            .. _open.Where(taken => taken.IsOpen && taken.Server.Number == leader && Names(taken.Request, before.Self, removed))
                .Select(taken => WhyNot(taken, removed, before)).DefaultIfEmpty("no open request names it"),
        ];
        if (Array.TrueForAll(objections, static objection => objection is not null))
        {
            throw new ViolationException(Name, $"server {leader} removes {removed.Id} permanently, but {objections[0]}");
        }
    }

    private string? WhyNot(TakenRequest taken, ConfiguredServer removed, RaftStatus before)
    {
        Voices heard = voices[taken.Server.Number];
        ConfiguredServer[] others =
            [.. before.Configuration.Servers.ToArray().Where(one => one.Suffrage == Suffrage.Voter && one.Id != removed.Id)];
        int alive = others.Count(one => one.Id == before.Self || heard.IsHeardSince(one.Id, taken.At));
        if (removed.Suffrage == Suffrage.Voter && alive < Rulebook.Majority(others.Length))
        {
            return $"only {alive} of the {others.Length} other voters have responded since the request";
        }

        ServerOptions options = taken.Server.Options;
        MonoTime? answered = heard.AnsweredAt(removed, taken.Now);
        MonoTime recent = taken.Now + (options.FailureTimeout * -1);

        // Servers respond only to their leader, so silence from before its election means nothing.
        bool isSilent = taken.Now - MonoTime.Max(taken.At, heard.Leads.Since) >= options.ElectionTimeout;
        bool isAlive = removed.Id == before.Self || answered > taken.At
            || (!isSilent && (answered >= recent || heard.Leads.Since >= recent));
        return IsForced(taken) && isAlive ? "force-leave must not remove it: it has neither failed nor been silent since" : null;
    }

    // Every committed removal needs an earlier request that was not rejected.
    private void RequireAsked()
    {
        foreach ((LogPosition entry, ConfiguredServer server, Duration at) in _removals)
        {
            if (entry.Index <= history.Last && history.EntryAt(entry.Index).Term == entry.Term
                && !_asked.Exists(one => one.At <= at && MayName(one.Taken, server)))
            {
                throw new ViolationException(
                    Name, $"{server.Id} was removed at index {entry.Index}, but every request for that was refused");
            }
        }
    }
}
