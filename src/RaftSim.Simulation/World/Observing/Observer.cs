using System.Runtime.CompilerServices;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

/// <summary>Publishes the messages of servers, and what each step has changed in their Raft status and log.</summary>
internal sealed class Observer(World world)
{
    public PrefixHashCache PrefixHashes { get; } = new();

    public void ObserveAttempt(int from, in Envelope envelope)
    {
        if (world.Options.HashesContents)
        {
            world.Tracer.RecordSent(from, envelope);
        }

        if (!world.IsClone(from))
        {
            world.Listeners.SendAttempted?.Invoke(from, envelope);
        }
    }

    public void Observe(int from, in Envelope envelope) => world.ListenersTo(from).Sent?.Invoke(from, envelope);

    public void ObserveInputs(SimServer server, ReadOnlySpan<ServerInput> inputs)
    {
        foreach (ref readonly ServerInput input in inputs)
        {
            world.Listeners.InputTaken?.Invoke(server, input);
            if (input.Kind == ServerInputKind.Received)
            {
                world.ListenersTo(server.Number).Received?.Invoke(server.Number, input.Envelope);
            }
        }
    }

    // Returns false if nothing has changed since the last observation, or if the server has not started.
    public bool TryObserve(SimServer server)
    {
        if (server.Node is not { IsStarted: true, Consensus: IObservedLog raft } node
            || (server.IsObserved && !raft.HasChangedSince(server.Status)))
        {
            return false;
        }

        Observe(server, node, raft);
        return true;
    }

    /// <summary>Compares the whole log of every server that is up with what was observed of it, and publishes it.</summary>
    public void RequireLogs() => world.RunChecked(() =>
    {
        foreach (SimServer server in world.Servers)
        {
            if (!server.IsObserved)
            {
                continue;
            }

            Audit(server);
            world.Listeners.OfServers.Ended?.Invoke(server.Number, server.Status, server.Log);
        }

        world.Listeners.RunEnded?.Invoke();
    });

    // Not inlined, because its large locals would then be cleared in every step.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void Observe(SimServer server, ServerNode node, IObservedLog raft)
    {
        SharedStatus last = server.IsObserved ? server.LastStatus : SharedStatus.Unknown;
        SharedStatus current = SharedStatus.Of(raft);
        ref readonly RaftStatus before = ref last.Value;
        ref readonly RaftStatus now = ref current.Value;
        RaftChanges changes = Compare(before, now);
        bool isLogUnchanged = (changes & (RaftChanges.Appended | RaftChanges.Truncated)) == RaftChanges.None
            && before.LogStart == now.LogStart;
        LogIndex changedFrom = isLogUnchanged
            ? now.LastIndex.Next
            : server.Log.SyncFrom(raft, now, world.Commits.HistoryBefore(server.Number, now.LogStart));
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
        if (!observation.Now.TransferTarget.IsNone)
        {
            server.TransferTerm = observation.Now.Term;
        }

        world.Commits.Record(observation);
        world.ListenersTo(server.Number).Observe?.Invoke(observation);
        if (!world.IsClone(server.Number))
        {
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
        LogIndex mismatch = server.Log.Audit((IObservedLog)server.Node!.Consensus!, server.Status);
        if (mismatch <= server.Status.LastIndex)
        {
            throw new ViolationException(
                "log-matching", $"server {server.Number} changed index {mismatch} in the middle of its log");
        }
    }
}
