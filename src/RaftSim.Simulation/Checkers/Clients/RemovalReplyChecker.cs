using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks requested removals: remove, force-leave and leave. A leader removes a server permanently only while an open request
/// targets it, and a voter only if a majority of the other voters has responded since the request. Force-leave must not
/// remove a server that responds. A rejection must have a valid cause, and the server must remain a member.
/// <see cref="OperatorReplyChecker"/> checks that a reported removal was committed.
/// </summary>
internal sealed class RemovalReplyChecker(
    IReadOnlyWorld world, CommitHistory history, PerServer<LastContactTracker> contacts) : IReplyChecker
{
    // The requests that servers may be serving, and the client requests that are not known to be rejected.
    private readonly List<TrackedCall> _open = [];
    private readonly List<(TrackedCall Call, Duration At)> _requests = [];
    private readonly List<(LogPosition Entry, ConfiguredServer Server, Duration At)> _removals = [];

    /// <inheritdoc/>
    public string Name => "removal-answers";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Incoming(TrackedCall call)
    {
        _open.RemoveAll(static open => !open.IsOpen);
        _open.Add(call);
        if (call.ForwardedIn is null)
        {
            _requests.Add((call, world.Now));
        }
    }

    /// <inheritdoc/>
    public string? CheckProduced(TrackedCall call, ServerReply reply)
    {
        HasJudged = true;
        RaftStatus now = call.Status;
        ConfiguredServer? target = Find(call.Request, now.Self, now.Configuration);
        if (reply is ErrorReply { Kind: ServerErrorKind.NotFound })
        {
            // Until its removal is committed, a server is a member. One that autopilot has removed can still be removed
            // permanently.
            bool isKnown = target is not null || Find(call.Request, now.Self, CommittedConfig(call.Server, now)) is not null
                || (call.Request is RemoveServerRequest { Id: { } id } && IsAbsent(new ServerId(id), now.Configuration));
            return isKnown || now.Role != RaftRole.Leader ? "the cluster has that server" : null;
        }

        // A request waits for a majority, a transfer or another change, and is rejected when it times out.
        bool isLast = target is { Suffrage: Suffrage.Voter } && ReferenceRules.VoterCount(now.Configuration) == 1;
        bool isProtected = IsForced(call) && target is { Id: var targetId }
            && (targetId == now.Self || contacts[call.Server.Number].HasHeardSince(targetId, call.At));
        return reply is DoneReply || call.IsExpired || isLast || isProtected || !call.Server.Node!.IsStarted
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
            _requests.RemoveAt(_requests.FindLastIndex(one => ReferenceEquals(one.Call.Request, request)));
            RequireRequested();
        }
    }

    /// <inheritdoc/>
    public void Ended(int server, in RaftStatus status, ReplicaLog log) => RequireRequested();

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        ref readonly RaftStatus before = ref observation.Before;
        ref readonly RaftStatus now = ref observation.Now;
        if (!observation.HasChangedConfiguration)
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

    private static bool IsForced(TrackedCall call) => call.Request is RemoveServerRequest { OnlyFailed: true };

    private static bool IsAbsent(ServerId id, Configuration configuration) => configuration.Absent.Any(one => one.Id == id);

    private static bool Targets(ServerRequest request, ServerId self, in ConfiguredServer server) =>
        request is RemoveServerRequest remove
            ? ReferenceRules.IsIdentifiedBy(server, remove.Id, remove.Address)
            : server.Id == self;

    // A server that starts in the step in which it is asked to leave had no id before.
    private static bool MayTarget(TrackedCall call, in ConfiguredServer server) =>
        Targets(call.Request, call.Before.Self.IsNone ? server.Id : call.Before.Self, server);

    private static ConfiguredServer? Find(ServerRequest request, ServerId self, Configuration configuration) =>
        configuration.Servers.ToArray().Where(server => Targets(request, self, server)).Cast<ConfiguredServer?>()
            .FirstOrDefault();

    // Returns the configuration before an uncommitted one, if the observed log has both; otherwise the latest one.
    private static Configuration CommittedConfig(SimServer server, in RaftStatus now)
    {
        bool isPending = now.ConfigurationIndex > now.Commit && server.IsObserved
            && ReferenceEquals(server.Status.Configuration, now.Configuration);
        LogIndex index = now.ConfigurationIndex;
        while (isPending && index.Value > 1)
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
        string?[] errors =
        [
            .. _open.Where(call => call.IsOpen && call.Server.Number == leader && Targets(call.Request, before.Self, removed))
                .Select(call => RemovalError(call, removed, before)).DefaultIfEmpty("no open request names it"),
        ];
        if (Array.TrueForAll(errors, static error => error is not null))
        {
            throw new ViolationException(Name, $"server {leader} removes {removed.Id} permanently, but {errors[0]}");
        }
    }

    private string? RemovalError(TrackedCall call, ConfiguredServer removed, RaftStatus before)
    {
        LastContactTracker tracker = contacts[call.Server.Number];
        ConfiguredServer[] others =
            [.. before.Configuration.Servers.ToArray().Where(one => one.Suffrage == Suffrage.Voter && one.Id != removed.Id)];
        int alive = others.Count(one => one.Id == before.Self || tracker.HasHeardSince(one.Id, call.At));
        if (removed.Suffrage == Suffrage.Voter && alive < ReferenceRules.Majority(others.Length))
        {
            return $"only {alive} of the {others.Length} other voters have responded since the request";
        }

        ServerOptions options = call.Server.Options;
        MonoTime? respondedAt = tracker.RespondedAt(removed, call.Now);
        MonoTime recent = call.Now + (options.FailureTimeout * -1);

        // Servers respond only to their leader, so silence from before its election means nothing.
        bool isSilent = call.Now - MonoTime.Max(call.At, tracker.LeaderTerm.Since) >= options.ElectionTimeout;
        bool isWithinTimeout = respondedAt >= recent || tracker.LeaderTerm.Since >= recent;
        bool isAlive = removed.Id == before.Self || respondedAt > call.At || (!isSilent && isWithinTimeout);
        return IsForced(call) && isAlive ? "force-leave must not remove it: it has neither failed nor been silent since" : null;
    }

    // Every committed removal needs an earlier request that was not rejected.
    private void RequireRequested()
    {
        foreach ((LogPosition entry, ConfiguredServer server, Duration at) in _removals)
        {
            if (entry.Index <= history.Last && history.EntryAt(entry.Index).Term == entry.Term
                && !_requests.Exists(one => one.At <= at && MayTarget(one.Call, server)))
            {
                throw new ViolationException(
                    Name, $"{server.Id} was removed at index {entry.Index}, but every request for that was refused");
            }
        }
    }
}
