using System.Buffers;
using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>A typed state machine that runs sequentially, outside of any server.</summary>
internal sealed class ModelReplica(ClusterSetup setup)
{
    public SimpleStateMachine Machine { get; } = (SimpleStateMachine)setup.CreateNewest();

    /// <summary>The last entry whose index and time the state machine has seen.</summary>
    public AppliedEntry LastEntry { get; private set; }

    /// <summary>Calls Wake, if that is due before an entry.</summary>
    public void WakeIfDue(in AppliedEntry entry)
    {
        if (Machine.WakeAt <= entry.ClusterTime)
        {
            LastEntry = entry with { Payload = default, Session = null, IsTick = false };
            Machine.Wake(LastEntry);
        }
    }

    public ReadOnlyMemory<byte> Apply(in AppliedEntry entry)
    {
        ArrayBufferWriter<byte> result = new();
        LastEntry = entry;
        Machine.Apply(entry, result);
        return result.WrittenMemory;
    }

    /// <summary>Returns the result of a query; <see langword="null"/> if the state machine throws.</summary>
    public ReadOnlyMemory<byte>? Query(ReadOnlyMemory<byte> query) => new StateMachineRunner(new(Machine)).Query(query).Result;

    /// <summary>Returns whether a command would change the state even if no time had passed.</summary>
    public bool IsChangedBy(ReadOnlyMemory<byte> command)
    {
        ModelReplica copy = Clone();
        ReadOnlyMemory<byte> before = copy.Machine.SaveToBytes();
        copy.Apply(LastEntry with { Payload = command });
        return !before.Span.SequenceEqual(copy.Machine.SaveToBytes().Span);
    }

    public ModelReplica Clone()
    {
        ModelReplica copy = new(setup) { LastEntry = LastEntry };
        IStateMachine target = copy.Machine;
        using ItemBufferingSource source = new(((IStateMachine)Machine).Capture()!);
        using ISnapshotSink sink = target.BeginRestore();
        Span<byte> buffer = stackalloc byte[4 << 10];
        for (int count = source.Read(buffer); count > 0; count = source.Read(buffer))
        {
            sink.Write(buffer[..count]);
        }

        ISelfVerifyingSink.PrepareCommit(sink);
        sink.Commit();
        target.Restored(LastEntry.Index, RestoreReason.Start);
        return copy;
    }
}
