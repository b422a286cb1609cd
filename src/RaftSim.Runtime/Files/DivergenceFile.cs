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

    private readonly string _path;

    /// <summary>Reads the file of a data directory.</summary>
    public DivergenceFile(string directory)
    {
        _path = Path.Combine(directory, FileName);
        Latest = Read();
    }

    /// <summary>What was read, or recorded since.</summary>
    public Divergence Latest { get; private set; }

    /// <summary>Completes when the file has <see cref="Latest"/>.</summary>
    public Task Written { get; private set; } = Task.CompletedTask;

    /// <summary>Updates the file in the background, because the server's loop must not wait for the disk.</summary>
    public void Record(Divergence divergence)
    {
        if (divergence != Latest)
        {
            Latest = divergence;
            Written = WriteAsync(Written, divergence);
        }
    }

    private Divergence Read()
    {
        try
        {
            return File.Exists(_path)
                && SizeLimitedInput.TryRead(_path, SizeLimitedInput.FileBytesMax) is [Format, .. var message]
                ? ChecksumMap.From(Wire.Proto.Divergence.Parser.ParseFrom(message))
                : default;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return default;
        }
    }

    private async Task WriteAsync(Task previous, Divergence divergence)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            if (ChecksumMap.To(divergence) is { } message)
            {
                Replace([Format, .. message.ToByteArray()]);
            }
            else
            {
                File.Delete(_path);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The log reports a failing disk.
        }
    }

    private void Replace(ReadOnlySpan<byte> content)
    {
        string temporary = _path + ".tmp";
        using (FileStream file = PrivateFiles.Create(temporary))
        {
            file.Write(content);
            file.Flush();
            FileSync.Sync(file.SafeFileHandle, temporary);
        }

        FileMove.Move(temporary, _path);
        FileSync.SyncDirectory(Path.GetDirectoryName(_path)!);
    }
}
