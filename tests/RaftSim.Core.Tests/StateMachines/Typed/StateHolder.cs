using System.Buffers;
using System.Text;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>A typed state machine whose state is its last command.</summary>
/// <typeparam name="T">The type of the state and the commands.</typeparam>
internal class StateHolder<T>(T state, RaftSerializer? serializer = null, bool strict = true)
    : TypedStateMachine<T, T, int, int, int>(serializer ?? Shapes.ShapeJson.Default, state, strict)
{
    public T Value
    {
        get => State;
        set => State = value;
    }

    public string TakeSnapshot()
    {
        using ISnapshotSource source = ((IStateMachine)this).Capture()!;
        return Encoding.UTF8.GetString(source.ReadAll(100));
    }

    public T LoadSnapshot(string snapshot, string types = "")
    {
        using ISnapshotSink sink = ((IStateMachine)this).BeginRestore();
        sink.Write(Encoding.UTF8.GetBytes(snapshot));
        TypesOfSnapshot = types;
        sink.Verify();
        sink.Commit();
        return State;
    }

    /// <summary>Returns the entry that a leader with these types appends for a command.</summary>
    public AppliedEntry Log(string command)
    {
        byte[] sent = Encoding.UTF8.GetBytes(command);
        ValidateCommand(sent);
        ShortenedCommand? parts = Shorten(sent);
        return new(new(1), new(1), default, default, parts?.Payload ?? sent) { Shortened = parts };
    }

    public T ApplyJson(string command) => ApplyEntry(new(new(1), new(1), default, default, Encoding.UTF8.GetBytes(command)));

    public T ApplyEntry(in AppliedEntry entry)
    {
        Apply(entry, new ArrayBufferWriter<byte>());
        return State;
    }

    protected override int Apply(T command, in AppliedEntry entry)
    {
        State = command;
        return 0;
    }
}
