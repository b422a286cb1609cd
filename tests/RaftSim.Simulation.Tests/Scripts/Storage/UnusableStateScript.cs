using RaftSim.Server;
using RaftSim.Simulation.Directories;
using RaftSim.Storage;
using static RaftSim.Simulation.Tests.Scripts.ProbedCluster;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Starts a server with an unusable snapshot or state. It must stop with the documented line, take no part, and change
/// nothing: it starts when the cause is gone.
/// </summary>
internal sealed class UnusableStateScript
{
    private readonly Prng _random;
    private readonly ProbedCluster _cluster;
    private readonly TallyStateDirectory.Transaction? _older;

    // The cluster has used version 1 of the state machine, and has dropped its log.
    public UnusableStateScript(Prng random, Duration? syncDelay)
    {
        _random = random;
        _cluster = new(random, 1, static (_, options) => options with { SegmentBytes = 4 << 10 }, syncDelay);
        Restart();
        _cluster.Write(Every + 1, 400);
        _older = _cluster.Files(0).Last;
        _cluster.Write(Every * 2, 400);
        _cluster.World.Kill(0);
    }

    private SimServer Server => _cluster.First;

    public void SpoilSnapshot()
    {
        foreach (MachineCall call in (MachineCall[])[MachineCall.BeginRestore, MachineCall.Write, MachineCall.Commit])
        {
            RequireStop("the snapshot cannot be restored: ", new ProbedMachine { CodeVersion = 1, FailsAt = call });
        }

        RequireStop("upgrade this server", new ProbedMachine());
        Assert.True(_cluster[0].Count(MachineCall.Write) == 0, "a state machine is given the state of a newer version");
        SnapshotReading stored = _cluster.Stored(0)!;
        byte[] whole = Server.Disk.ReadAll(stored.File);
        byte[] chunk = [.. new byte[SnapshotFormat.ChunkHeaderBytes], 9, 0, 0, 0];
        SnapshotFormat.SealChunk(chunk, stored.Snapshot.Id, 0, isLast: true);
        Replace(stored.File, [.. whole[..SnapshotFormat.HeaderBytes], .. chunk]);
        RequireStop("the snapshot ends inside its manifest");
        Replace(stored.File, whole[..^1]);
        RequireStop($"chunk {stored.Chunks - 1} ");
        Replace(stored.File, null);
        RequireStop("but there is no snapshot");
        Replace(stored.File, whole);
        Restart();
    }

    public void SpoilState()
    {
        TallyStateDirectory.Transaction state = _cluster.Files(0).Last!;
        SnapshotReading stub = _cluster.Stored(0)!;
        string reach = $"the state on disk must reach index {stub.Snapshot.Last.Index}, but ";
        RequireStop("cannot be opened: the state machine failed", new() { CodeVersion = 1, FailsAt = MachineCall.Open });
        RequireStop("upgrade this server", new ProbedMachine());
        _cluster.SyncDelay = null;
        RequireStop("but this server has no IDiskStateMachine");
        _cluster.SyncDelay = Duration.Zero;
        RequireStopWith($"{reach}it is missing", null);
        RequireStopWith($"{reach}it ends at index {_older!.Index}", _older);
        foreach (int offset in (int[])[_random.Within(0, 71), _random.Within(72, state.Checkpoint.Length - 1)])
        {
            byte[] corrupted = [.. state.Checkpoint];
            corrupted[offset] ^= 1;
            RequireStopWith("its checkpoint is corrupt", state with { Checkpoint = corrupted });
        }

        StateCheckpoint foreign = StateCheckpoint.TryDecode(state.Checkpoint, out _, out _)! with { Disk = new(1, 1) };
        RequireStopWith("belongs to another data directory", state with { Checkpoint = foreign.Encode([], new()) });
        Replace(stub.File, null);
        RequireStopWith("the state on disk must reach index ", null);
        Put(state);
        Restart();
        Assert.True(_cluster[0].Restores is [], "a server restores a state that it has on disk");
    }

    private void Restart()
    {
        _cluster.Start(0, new() { CodeVersion = 1 });
        _cluster.Await(() => Server.IsObserved && Server.Status.HasCommittedThisTerm, Second * 3, "the server does not lead");
        _cluster.RequireCaughtUp(Soon);
    }

    private void Put(TallyStateDirectory.Transaction? state)
    {
        _cluster.Files(0).Wipe();
        if (state is not null)
        {
            _cluster.Files(0).Write(state.Index, state.State, state.Checkpoint, Duration.Zero);
        }
    }

    private void Replace(FileId file, byte[]? bytes)
    {
        Server.Disk.Submit(new(0, DiskOpKind.Delete, file));
        if (bytes is not null)
        {
            Server.Disk.Submit(new(0, DiskOpKind.Create, file));
            Server.Disk.Submit(new(0, DiskOpKind.Write, file, Data: bytes));
            Server.Disk.Submit(new(0, DiskOpKind.Sync, file));
        }

        Server.Disk.Submit(new(0, DiskOpKind.SyncDirectory));
        _cluster.World.RunFor(Soon);
    }

    private void RequireStopWith(string cause, TallyStateDirectory.Transaction? state)
    {
        Put(state);
        RequireStop(cause);
    }

    private void RequireStop(string cause, ProbedMachine? probe = null)
    {
        Server.MustFail = true;
        _cluster.Start(0, probe ?? new() { CodeVersion = 1 });
        _cluster.Await(() => !Server.IsUp, Soon, $"the server does not stop with \"{cause}\"");
        string[] lines = [.. _cluster.Events(0, EventAction.Stop, EventPhase.Issued).Select(static stop => stop.Text)];
        Assert.True(lines is [string line] && line.Contains(cause, StringComparison.Ordinal),
            $"the server stops with \"{string.Join("\", \"", lines)}\" instead of \"{cause}\"");
        Assert.True(_cluster.Events(0, EventAction.Start, EventPhase.Done) is [], $"the server starts in spite of \"{cause}\"");
        Server.MustFail = false;
    }
}
