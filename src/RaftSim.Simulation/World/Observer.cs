using System.Runtime.CompilerServices;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>Notifies the checkers of what each step has changed.</summary>
internal sealed class Observer(SimWorld world)
{
    /// <summary>Whether two servers were at the same index when their states were compared.</summary>
    public bool HasComparedStates { get; private set; }

    public KnownPrefixes Prefixes { get; } = new();

    public void Observe(SimServer server, in AppliedEntry entry, ReadOnlyMemory<byte> result)
    {
        AppliedObservation observation = new(server.Number, server.Incarnation, entry, result);
        foreach (Listeners.Handler<AppliedObservation> check in world.Checkers.ListenersTo(server).Applied)
        {
            check(observation);
        }
    }

    public void Observe(SimServer server, ReadOnlyMemory<byte> query, LogIndex applied, ReadOnlyMemory<byte> result)
    {
        QueryObservation observation = new(server.Number, query, applied, result);
        foreach (Listeners.Handler<QueryObservation> check in world.Checkers.ListenersTo(server).Queried)
        {
            check(observation);
        }
    }

    public void Observe(SimServer server, LogIndex restored)
    {
        foreach (IChecker checker in world.Checkers.ListenersTo(server).All)
        {
            checker.Restored(server.Number, server.Incarnation, restored);
        }
    }

    public void Observe(int from, in Envelope envelope)
    {
        foreach (Listeners.MessageHandler check in world.Checkers.ListenersTo(world.At(from)).Sent)
        {
            check(from, envelope);
        }

        world.Course.Injector?.Sent(from, envelope);
    }

    public void NoteContacts(SimServer server, ReadOnlySpan<ServerInput> inputs)
    {
        foreach (ref readonly ServerInput input in inputs)
        {
            world.Checkers.Replies?.Handles(server, input);
            if (input.Kind != ServerInputKind.Received)
            {
                continue;
            }

            ref readonly Envelope envelope = ref input.Envelope;
            foreach (Listeners.MessageHandler check in world.Checkers.ListenersTo(server).Received)
            {
                check(server.Number, envelope);
            }

            if (world.Has(Profile.Checked) && server.Node is { IsStarted: true } node)
            {
                world.Checkers.Contacts.Deliver(server.Number, node, envelope, world.Copies.IsCopyAt(envelope.FromAddress));
            }
        }
    }

    // Returns false if nothing has changed since the last observation, or if the server has not started.
    public bool TryObserve(SimServer server)
    {
        if (server.Node is not { IsStarted: true, Raft: { } raft } node
            || (server.IsObserved && !raft.HasMovedSince(server.Status)))
        {
            return false;
        }

        Observe(server, node, raft);
        return true;
    }

    // Records a server's actual stats at the time it reports them, regardless of the reported values.
    public void NoteReport(SimServer server)
    {
        RaftStatus status = server.Node!.Raft!.Status;
        Duration contact = status.LeaderContact is { } heard ? server.TimeAt(world.Timeline.Now) - heard : new Duration(-1);
        contact = status.Role == RaftRole.Leader ? Duration.Zero : contact;
        world.Checkers.Health!.Reported(
            status.Self,
            new ServerStats(contact, status.LastTerm, status.LastIndex),
            world.IsCopy(server.Number) ? server.Options.Address : default);
    }

    /// <inheritdoc cref="SimWorld.RequireLogs"/>
    public void RequireLogs() => world.Watched(() =>
    {
        foreach (SimServer server in world.Servers)
        {
            if (!server.IsObserved)
            {
                continue;
            }

            Audit(server);
            foreach (IChecker checker in world.Checkers.All)
            {
                checker.Ended(server.Number, server.Status, server.Log);
            }
        }

        RequireSameState();
    });

    // Not inlined, because its large locals would then be cleared in every step.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void Observe(SimServer server, ServerNode node, RaftNode raft)
    {
        KeptStatus last = server.IsObserved ? server.Kept : KeptStatus.Unknown;
        KeptStatus kept = new(raft.Status);
        ref readonly RaftStatus before = ref last.Value;
        ref readonly RaftStatus now = ref kept.Value;
        RaftChanges changes = Compare(before, now);
        LogIndex changedFrom = (changes & (RaftChanges.Appended | RaftChanges.Truncated)) == RaftChanges.None
            && before.LogStart == now.LogStart
            ? now.LastIndex.Next
            : server.Log.Follow(raft, now, world.Checkers.History);
        if (!server.IsObserved && server.Doom == PendingDiskLoss.Rotten && server.RottenSince < server.Incarnation)
        {
            // The server has read the whole disk and found nothing wrong.
            server.Doom = PendingDiskLoss.None;
        }

        world.Tracer.Mix(server.Log.HashAt(now.LastIndex));
        ServerObservation observation = new(
            server.Number, server.Incarnation, node.Disk, last, kept, changes, server.Log, changedFrom);
        server.IsObserved = true;
        server.Kept = kept;
        server.DiskId = node.Disk;
        if (observation.BecameLeader)
        {
            Audit(server);
        }

        world.Tracer.TellChange(server, observation);
        foreach (Listeners.Handler<ServerObservation> check in world.Checkers.ListenersTo(server).Observe)
        {
            check(observation);
        }

        if (!world.IsCopy(server.Number))
        {
            world.Course.UnderFaults?.Observe(observation);
            world.Course.Injector?.Noticed(observation);
            world.Copies.EndAdopted(observation);
        }
    }

    private static RaftChanges Compare(in RaftStatus before, in RaftStatus now)
    {
        RaftChanges changes = RaftChanges.None;
        changes |= before.Role == now.Role ? RaftChanges.None : RaftChanges.Role;
        changes |= before.Term == now.Term ? RaftChanges.None : RaftChanges.Term;
        changes |= before.Commit == now.Commit ? RaftChanges.None : RaftChanges.Commit;
        changes |= before.Vote == now.Vote ? RaftChanges.None : RaftChanges.Vote;
        changes |= before.Leader == now.Leader ? RaftChanges.None : RaftChanges.Leader;
        changes |= before.ConfigurationIndex == now.ConfigurationIndex ? RaftChanges.None : RaftChanges.Configuration;
        changes |= before.LastIndex == now.LastIndex && before.LastTerm == now.LastTerm
            ? RaftChanges.None
            : RaftChanges.Appended;
        changes |= now.LastIndex < before.LastIndex ? RaftChanges.Truncated : RaftChanges.None;
        changes |= before.TransferTarget == now.TransferTarget ? RaftChanges.None : RaftChanges.Transfer;
        return changes;
    }

    // Checks the whole log, entry by entry, because observations track only what changed at its end.
    private static void Audit(SimServer server)
    {
        LogIndex differs = server.Log.Audit(server.Node!.Raft!, server.Status);
        if (differs <= server.Status.LastIndex)
        {
            throw new ViolationException(
                "log-matching", $"server {server.Number} changed index {differs} in the middle of its log");
        }
    }

    // Servers that have emitted the same committed entries have the same built-in state, from the log or from a snapshot: it is
    // applied in the same step, ahead of the user's state machine.
    private void RequireSameState()
    {
        SortedDictionary<LogIndex, (int Server, string State)> states = [];
        foreach (SimServer server in world.Servers)
        {
            if (server.Node is not { IsStarted: true } node || !server.IsObserved)
            {
                continue;
            }

            LogIndex handedOut = node.Raft!.Status.HandedOut;
            string state = $"{node.State.Autopilot} of {node.State.CreateIndex} and {node.State.ModifyIndex} at "
                + $"{node.State.SessionTime}";
            if (states.TryAdd(handedOut, (server.Number, state)))
            {
                continue;
            }

            HasComparedStates = true;
            if (string.Equals(states[handedOut].State, state, StringComparison.Ordinal))
            {
                continue;
            }

            throw new ViolationException("same-state", $"servers {states[handedOut].Server} and {server.Number} know "
                + $"everything up to {handedOut} to be committed, but have {states[handedOut].State}, and {state}");
        }
    }
}
