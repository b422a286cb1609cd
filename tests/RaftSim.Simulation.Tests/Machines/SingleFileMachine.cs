using System.Buffers;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Machines;

/// <summary>Keeps any small state machine on disk: its snapshot and the checkpoint are one file.</summary>
internal sealed class SingleFileMachine(IStateMachine inner) : IDiskStateMachine
{
    private string _file = "";

    public int CodeVersion => inner.CodeVersion;

    public string SnapshotName => inner.SnapshotName;

    public TimeSpan? WakeAt => inner.WakeAt;

    public byte[]? Open(string folder)
    {
        _file = Path.Combine(folder, "state");
        if (!File.Exists(_file))
        {
            return null;
        }

        byte[] stored = File.ReadAllBytes(_file);
        int end = sizeof(int) + BitConverter.ToInt32(stored);
        using ISnapshotSink sink = inner.BeginRestore();
        sink.Write(stored.AsSpan(end));
        sink.Commit();
        return stored[sizeof(int)..end];
    }

    public void Persist(LogIndex index, byte[] checkpoint)
    {
        using (FileStream file = File.Create(_file + ".new"))
        {
            file.Write([.. BitConverter.GetBytes(checkpoint.Length), .. checkpoint]);
            using ISnapshotSource source = Capture();
            byte[] buffer = new byte[4_096];
            while (source.Read(buffer) is > 0 and int length)
            {
                file.Write(buffer, 0, length);
            }
        }

        File.Move(_file + ".new", _file, overwrite: true);
    }

    public int RequiredVersion(ReadOnlyMemory<byte> command) => inner.RequiredVersion(command);

    public void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => inner.Apply(entry, result);

    public void Wake(in AppliedEntry entry) => inner.Wake(entry);

    public void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) => inner.Query(query, result);

    public ISnapshotSource Capture() => inner.Capture()!;

    public IDiskSnapshotSink BeginRestore() => new Sink(this, inner.BeginRestore());

    public void Dispose() { }

    private sealed class Sink(SingleFileMachine machine, ISnapshotSink inner) : IDiskSnapshotSink
    {
        public void Write(ReadOnlySpan<byte> bytes) => inner.Write(bytes);

        public void Verify() => inner.Verify();

        public void Commit(byte[] checkpoint)
        {
            inner.Commit();
            machine.Persist(default, checkpoint);
        }

        public void Dispose() => inner.Dispose();
    }
}
