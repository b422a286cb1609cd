using System.Collections.Concurrent;
using System.Security.Cryptography;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Creates data directories with known contents, and corrupts them.</summary>
internal static class StoredDirectory
{
    public const string First = "log-0000000000000001.seg";
    public const string Second = "log-0000000000000002.seg";
    public const string Third = "log-0000000000000003.seg";

    public static readonly ServerId Self = new("server-1");
    public static readonly DiskId Disk = new(1, 2);

    /// <summary>
    /// Creates a log with three segments. Servers 1 to 3 have the addresses 10.0.0.N:1, and the third one is a
    /// non-voter. The autopilot settings are written twice. After them, there are user commands of 20,000 bytes up to
    /// entry 12.
    /// </summary>
    public static void Make(string directory) => Write(directory,
    [
        new(
            1, new ClusterId(7, 8), new HardState(new(1), default), null,
            Slices(Configuration(1, Server(1), Server(2)))),
        new(2, null, new HardState(new(3), Self), null, Slices(new LogEntry(new(2), new(3), EntryKind.Noop, default))),
        new(3, null, null, null, Slices(Command(3, new InitializeAutopilotCommand(AutopilotConfig.Default)
        {
            Id = new(Self, 1, 1), Time = new(1_000_000_000),
        }))),
        new(4, null, null, null, Slices(Command(4, new SetAutopilotCommand(
            AutopilotConfig.Default with { MaxTrailingLogs = 77 }, 3)
        {
            Id = new(Self, 1, 2), Time = new(2_000_000_000),
        }))),
        new(5, null, null, null, Slices(Configuration(
            5, Server(1), Server(2), Server(3) with { Suffrage = Suffrage.NonVoter, AddedAt = new(5) }))),
        .. Enumerable.Range(6, 7).Select(i => new LogBatch((ulong)i, null, null, null, Slices(User((ulong)i, 3)))),
    ]);

    /// <summary>Writes a log as a server would, with each batch durable before the next one.</summary>
    public static void Write(string directory, IEnumerable<LogBatch> batches)
    {
        BlockingCollection<DiskCompletion> completions = [];
        using FileDisk disk = new(directory, completions.Add);
        WriteAheadLog log = new(
            disk, new WriteAheadLogOptions { SegmentBytes = 64 << 10, NewId = Self, NewDisk = Disk });
        log.Open();
        Await(WriteAheadLogEventKind.Opened);
        foreach (LogBatch batch in batches)
        {
            log.Append(batch);
            log.Flush();
            Await(WriteAheadLogEventKind.Durable);
        }

        void Await(WriteAheadLogEventKind kind)
        {
            WriteAheadLogEvent happened;
            while (!log.TryTakeEvent(out happened))
            {
                log.Complete(completions.Take());
            }

            Assert.Equal(kind, happened.Kind);
        }
    }

    /// <summary>Creates a server that has been a voter since the first entry.</summary>
    public static ConfiguredServer Server(int number) => new(
        new($"server-{number}"), new($"10.0.0.{number}:1"), new(1, (ulong)number + 1), Suffrage.Voter, new(1));

    /// <summary>Creates a user's command of 20,000 bytes.</summary>
    public static LogEntry User(ulong index, ulong term) => new(
        new(index), new(term), EntryKind.Command, WireCodec.EncodeCommand(new UserCommand(new byte[20_000])
        {
            Id = new(Self, 1, index), Time = new(3_000_000_000),
        }));

    /// <summary>Returns entries in the form that a batch requires.</summary>
    public static ReadOnlyMemory<ReadOnlyMemory<LogEntry>> Slices(params LogEntry[] entries) =>
        new ReadOnlyMemory<LogEntry>[] { entries };

    /// <summary>Inverts the bits of one byte.</summary>
    public static void Flip(string directory, string file, long offset)
    {
        using FileStream stream = new(Path.Combine(directory, file), FileMode.Open);
        stream.Position = offset;
        int value = stream.ReadByte();
        stream.Position = offset;
        stream.WriteByte((byte)~value);
    }

    /// <summary>Overwrites existing bytes.</summary>
    public static void Overwrite(string directory, string file, long offset, ReadOnlySpan<byte> bytes)
    {
        using FileStream stream = new(Path.Combine(directory, file), FileMode.Open);
        stream.Position = offset;
        stream.Write(bytes);
    }

    /// <summary>Truncates a file.</summary>
    public static void Cut(string directory, string file, long length)
    {
        using FileStream stream = new(Path.Combine(directory, file), FileMode.Open);
        stream.SetLength(length);
    }

    /// <summary>Returns the modification time and the hash of every file.</summary>
    public static string Fingerprint(string directory) => string.Join('\n', Directory
        .EnumerateFiles(directory, "*", SearchOption.AllDirectories)
        .Order(StringComparer.Ordinal)
        .Select(path => $"{Path.GetRelativePath(directory, path)} {File.GetLastWriteTimeUtc(path):O} "
            + Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path)))));

    /// <summary>Creates the entry of a configuration.</summary>
    public static LogEntry Configuration(ulong index, params ConfiguredServer[] servers) => new(
        new(index), new(index == 1 ? 1u : 3), EntryKind.Configuration,
        WireCodec.Configurations.Encode(new Configuration(servers)));

    private static LogEntry Command(ulong index, ClusterCommand command) =>
        new(new(index), new(3), EntryKind.Command, WireCodec.EncodeCommand(command));
}
