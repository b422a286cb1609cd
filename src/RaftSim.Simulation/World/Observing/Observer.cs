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

    public PrefixHashCache PrefixHashes { get; } = new();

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

    public void ObserveAttempt(int from, in Envelope envelope)
    {
        world.Tracer.RecordSent(from, envelope);
        if (envelope.Message.Kind == ServerMessageKind.ForwardReply && !world.IsClone(from))
        {
            world.Checkers.Replies?.OnReplyAttempt(from, (ForwardedReply)envelope.Message.Body!);
        }
    }

    public void Observe(int from, in Envelope envelope)
    {
        foreach (Listeners.MessageHandler check in world.Checkers.ListenersTo(world.At(from)).Sent)
        {
            check(from, envelope);
        }

        world.Runner.Injector?.Sent(from, envelope);
    }

    public void ObserveInputs(SimServer server, ReadOnlySpan<ServerInput> inputs)
    {
        foreach (ref readonly ServerInput input in inputs)
        {
            world.Checkers.Replies?.OnInput(server, input);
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
                world.Checkers.Contacts.Deliver(server.Number, node, envelope, world.Clones.IsCloneAt(envelope.FromAddress));
            }
        }
    }

    // Returns false if nothing has changed since the last observation, or if the server has not started.
    public bool TryObserve(SimServer server)
    {
        if (server.Node is not { IsStarted: true, Raft: { } raft } node
            || (server.IsObserved && !raft.HasChangedSince(server.Status)))
        {
            return false;
        }

        Observe(server, node, raft);
        return true;
    }

    // Records a server's actual stats at the time it reports them, regardless of the reported values.
    public void RecordStats(SimServer server)
    {
        RaftStatus status = server.Node!.Raft!.Status;
        Duration contact =
            status.LeaderContact is { } lastContact ? server.TimeAt(world.Timeline.Now) - lastContact : new Duration(-1);
        if (status.Role == RaftRole.Leader)
        {
            contact = Duration.Zero;
        }

        world.Checkers.Health!.RecordStats(
            status.Self,
            new ServerStats(contact, status.LastTerm, status.LastIndex),
            world.IsClone(server.Number) ? server.Options.Address : default);
    }

    /// <inheritdoc cref="SimWorld.RequireLogs"/>
    public void RequireLogs() => world.RunChecked(() =>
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
        SharedStatus last = server.IsObserved ? server.LastStatus : SharedStatus.Unknown;
        SharedStatus current = new(raft.Status);
        ref readonly RaftStatus before = ref last.Value;
        ref readonly RaftStatus now = ref current.Value;
        RaftChanges changes = Compare(before, now);
        bool isLogUnchanged = (changes & (RaftChanges.Appended | RaftChanges.Truncated)) == RaftChanges.None
            && before.LogStart == now.LogStart;
        LogIndex changedFrom = isLogUnchanged
            ? now.LastIndex.Next
            : server.Log.SyncFrom(raft, now, world.Checkers.History.HistoryBefore(server.Number, now.LogStart));
        if (!server.IsObserved && server.PendingLoss == PendingDiskLoss.BitRot && server.BitRotIncarnation < server.Incarnation)
        {
            // The server has read the whole disk and found nothing wrong.
            server.PendingLoss = PendingDiskLoss.None;
        }

        world.Tracer.Mix(server.Log.HashAt(now.LastIndex));
        ServerObservation observation = new(
            server.Number, server.Incarnation, node.Disk, last, current, changes, server.Log, changedFrom);
        server.IsObserved = true;
        server.LastStatus = current;
        server.DiskId = node.Disk;
        if (observation.BecameLeader)
        {
            Audit(server);
        }

        world.Tracer.LogChange(server, observation);
        foreach (Listeners.Handler<ServerObservation> check in world.Checkers.ListenersTo(server).Observe)
        {
            check(observation);
        }

        if (!observation.Now.TransferTarget.IsNone)
        {
            server.TransferTerm = observation.Now.Term;
        }

        if (!world.IsClone(server.Number))
        {
            world.Runner.UnderFaults?.Observe(observation);
            world.Runner.Injector?.Observe(observation);
            world.Clones.StopConfiguredClones(observation);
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
        LogIndex mismatch = server.Log.Audit(server.Node!.Raft!, server.Status);
        if (mismatch <= server.Status.LastIndex)
        {
            throw new ViolationException(
                "log-matching", $"server {server.Number} changed index {mismatch} in the middle of its log");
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

            LogIndex emitted = node.Raft!.Status.HandedOut;
            string state = $"{node.State.Autopilot} of {node.State.CreateIndex} and {node.State.ModifyIndex} at "
                + $"{node.State.SessionTime}";
            if (states.TryAdd(emitted, (server.Number, state)))
            {
                continue;
            }

            HasComparedStates = true;
            if (string.Equals(states[emitted].State, state, StringComparison.Ordinal))
            {
                continue;
            }

            throw new ViolationException("same-state", $"servers {states[emitted].Server} and {server.Number} know "
                + $"everything up to {emitted} to be committed, but have {states[emitted].State}, and {state}");
        }
    }
}
