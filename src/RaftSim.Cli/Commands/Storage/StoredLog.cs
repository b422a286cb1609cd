using System.Globalization;
using RaftSim.Cli.Settings;
using RaftSim.DotNext;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Storage;

namespace RaftSim.Cli.Commands;

/// <summary>
/// The log in the data directory that the user passed to a command. Every problem with it is reported as a one-line error.
/// </summary>
internal sealed class StoredLog
{
    private static readonly TimeSpan _progressInterval = TimeSpan.FromSeconds(2);

    private readonly Terminal _terminal;
    private readonly string _pathArgument;

    // The option or variable with its value, for errors.
    private readonly string _setting;
    private readonly bool _isDotNext;
    private long _reportedAt;

    /// <summary>Takes the path of the data directory as the user typed it, or else from the settings of a server.</summary>
    public StoredLog(Terminal terminal, string? directory)
    {
        SettingValues? settings = directory is null ? SettingValues.Read([], terminal) : null;
        directory ??= settings!.TextOrNull(KnownSettings.DataDir);
        if (string.IsNullOrEmpty(directory))
        {
            throw new UsageException("--data-dir: must be given");
        }

        _terminal = terminal;
        _pathArgument = directory;
        _setting = $"{settings?.NameOf(KnownSettings.DataDir) ?? "--data-dir"} \"{directory}\"";
        FullPath = OptionFile.PathOf(directory, terminal.CurrentDirectory);
        _reportedAt = terminal.Time.GetTimestamp();
        _isDotNext = OfflineLog.IsIn(FullPath);

        // That subdirectory looks like a data directory of the built-in engine, but has none of the cluster's entries.
        if (new DirectoryInfo(FullPath) is { Name: EngineMarker.ServerDirectory, Parent: { } parent }
            && EngineMarker.Read(parent.FullName) is not null)
        {
            throw new UsageException($"{_setting}: must be the whole data directory, {parent.FullName}");
        }
    }

    /// <summary>The full path of the data directory.</summary>
    public string FullPath { get; }

    /// <summary>After a read: DotNext's log; <see langword="null"/> with the built-in engine.</summary>
    public OfflineLog? DotNext { get; private set; }

    private string ServerDirectory => _isDotNext ? Path.Combine(FullPath, EngineMarker.ServerDirectory) : FullPath;

    /// <inheritdoc cref="DataFolder.OpenToRead(string)"/>
    public DataFolder OpenToRead() => DataFolder.OpenToRead(ServerDirectory);

    /// <inheritdoc cref="DataFolder.OpenToAppend"/>
    public DataFolder OpenToAppend() => DataFolder.OpenToAppend(ServerDirectory);

    /// <summary>
    /// Reads and decodes the log without modifying it. Throws <see cref="UsageException"/> if a server would reject the log, or
    /// would stop at one of its entries.
    /// </summary>
    public (LogReading Reading, LogContents Contents) Read()
    {
        using DataFolder directory = OpenToRead();
        return Read(directory);
    }

    /// <summary>Reads and decodes the log of a data directory that is already open.</summary>
    public (LogReading Reading, LogContents Contents) Read(DataFolder directory)
    {
        LogReading reading = directory.ReadPaged(ReportProgress);
        if (_isDotNext)
        {
            DotNext = ReadDotNext(reading);
        }
        else if (reading.Damage is { } corruption)
        {
            throw Corrupted(corruption);
        }

        if (reading.Segments.Count == 0)
        {
            RejectParentOfServers();
            throw new UsageException($"{_setting}: {DescribeMissingLog()}");
        }

        if (DotNext is { } log)
        {
            return (log.Reading, log.Contents);
        }

        LogContents contents = Replay(reading);
        return contents.Problem is { } problem
            ? throw Corrupted(reading.CorruptionAt(problem.Index, problem.Rule))
            : (reading, contents);
    }

    /// <summary>Throws <see cref="UsageException"/> for a directory that has no log, but data directories below it.</summary>
    public void RejectParentOfServers()
    {
        if (Directory.Exists(FullPath) && !HasLog(FullPath)
            && Directory.EnumerateDirectories(FullPath, "*", new EnumerationOptions()).Order(StringComparer.Ordinal)
                .FirstOrDefault(HasLog) is { } server)
        {
            throw new UsageException($"{_setting}: must be the directory of one server, such as "
                + Path.Combine(_pathArgument, Path.GetFileName(server)));
        }
    }

    private LogContents Replay(LogReading reading)
    {
        try
        {
            return LogContents.Of(reading);
        }
        catch (InvariantException e) when (reading.Snapshot is { } snapshot)
        {
            throw Unreadable($"{snapshot.File}", e);
        }
    }

    private OfflineLog ReadDotNext(LogReading server)
    {
        try
        {
            return new OfflineLog(FullPath, server);
        }
        catch (ServerFailedException e)
        {
            throw new UsageException($"{_setting}: {e.Message}", e);
        }
        catch (InvariantException e) when (server.Snapshot is { } snapshot)
        {
            throw Unreadable($"{EngineMarker.ServerDirectory}/{snapshot.File}", e);
        }
    }

    // The checksums of the snapshot are correct, so it is as its server wrote it.
    private UsageException Unreadable(string snapshot, InvariantException cause) =>
        new($"{_setting}: {snapshot}: {cause.Message}; use the release that has written it", cause);

    private UsageException Corrupted(LogDamage corruption) => new($"{_setting}: {corruption}");

    private static bool HasLog(string directory) =>
        Directory.EnumerateFiles(directory, "log-*.seg", new EnumerationOptions()).Any();

    private string DescribeMissingLog() => Directory.EnumerateFileSystemEntries(FullPath).Any()
        ? "is not a server's data directory: it contains no log segment"
        : "is empty: it contains no log";

    private void ReportProgress(LogProgress progress)
    {
        long now = _terminal.Time.GetTimestamp();
        if (_terminal.Time.GetElapsedTime(_reportedAt, now) >= _progressInterval)
        {
            _reportedAt = now;
            _terminal.Error.WriteLine(string.Create(CultureInfo.InvariantCulture,
                $"{progress.Segments} of {progress.Of} segments read, {progress.Bytes >> 20} MiB"));
        }
    }
}
