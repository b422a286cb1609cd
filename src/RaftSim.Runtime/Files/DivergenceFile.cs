using Google.Protobuf;
using RaftSim.Autopilot;
using RaftSim.Wire;

namespace RaftSim.Runtime;

/// <summary>
/// Keeps a reported divergence across a restart or a power loss. The file exists only while the server is reported. If it is
/// lost, the next comparison reports the server again, so no failure here stops a server.
/// </summary>
internal sealed class DivergenceFile
{
    public const string FileName = "diverged";

    private const byte Format = 1;

    private readonly BackgroundFile _file;

    /// <summary>Reads the file of a data directory.</summary>
    public DivergenceFile(string directory)
    {
        _file = new(Path.Combine(directory, FileName), isSynced: true);
        Latest = _file.Read(Parse);
    }

    /// <summary>What was read, or recorded since.</summary>
    public Divergence Latest { get; private set; }

    /// <summary>Completes when the file has <see cref="Latest"/>.</summary>
    public Task Written => _file.Written;

    /// <summary>Updates the file in the background, because the server's loop must not wait for the disk.</summary>
    public void Record(Divergence divergence)
    {
        if (divergence != Latest)
        {
            Latest = divergence;
            _file.Write(ChecksumMap.To(divergence) is { } message ? [Format, .. message.ToByteArray()] : null);
        }
    }

    private static Divergence Parse(byte[] content) =>
        content is [Format, .. var message] ? ChecksumMap.From(Wire.Proto.Divergence.Parser.ParseFrom(message)) : default;
}
