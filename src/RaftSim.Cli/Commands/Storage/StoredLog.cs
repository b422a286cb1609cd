using System.Globalization;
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
    private static readonly TimeSpan _progressEvery = TimeSpan.FromSeconds(2);

    private readonly Terminal _terminal;
    private readonly string _given;
    private readonly bool _isDotNext;
    private long _toldAt;

    /// <summary>Takes the path of the data directory as the user typed it.</summary>
    public StoredLog(Terminal terminal, string? folder)
    {
        if (string.IsNullOrEmpty(folder))
        {
            throw new UsageException("--data-dir: must be given");
        }

        _terminal = terminal;
        _given = folder;
        Folder = OptionFile.PathOf(folder, terminal.Folder);
        _toldAt = terminal.Time.GetTimestamp();
        _isDotNext = OfflineLog.IsIn(Folder);

        // That subdirectory looks like a data directory of the built-in engine, but has none of the cluster's entries.
        if (new DirectoryInfo(Folder) is { Name: EngineMark.ServerFolder, Parent: { } parent }
            && EngineMark.Read(parent.FullName) is not null)
        {
            throw new UsageException($"--data-dir \"{folder}\": must be the whole data directory, {parent.FullName}");
        }
    }

    /// <summary>The full path of the data directory.</summary>
    public string Folder { get; }

    /// <summary>After a read: DotNext's log; <see langword="null"/> with the built-in engine.</summary>
    public OfflineLog? DotNext { get; private set; }

    private string ServerFolder => _isDotNext ? Path.Combine(Folder, EngineMark.ServerFolder) : Folder;

    /// <inheritdoc cref="DataFolder.OpenToRead"/>
    public DataFolder OpenToRead() => DataFolder.OpenToRead(ServerFolder);

    /// <inheritdoc cref="DataFolder.OpenToAppend"/>
    public DataFolder OpenToAppend() => DataFolder.OpenToAppend(ServerFolder);

    /// <summary>
    /// Reads and decodes the log without modifying it. Throws <see cref="UsageException"/> if a server would reject the log, or
    /// would stop at one of its entries.
    /// </summary>
    public (LogReading Reading, LogContents Contents) Read()
    {
        using DataFolder folder = OpenToRead();
        return Read(folder);
    }

    /// <summary>Reads and decodes the log of a data directory that is already open.</summary>
    public (LogReading Reading, LogContents Contents) Read(DataFolder folder)
    {
        LogReading reading = folder.ReadOutline(TellProgress);
        if (reading.Damage is { } damage)
        {
            throw Damaged(_isDotNext ? damage with { File = OfflineLog.InServerFolder(damage.File) } : damage);
        }

        if (reading.Segments.Count == 0)
        {
            throw new UsageException($"--data-dir \"{_given}\": {WhatElse()}");
        }

        if (_isDotNext)
        {
            return ReadDotNext(reading);
        }

        LogContents contents = LogContents.Of(reading);
        return contents.Problem is { } problem
            ? throw Damaged(reading.DamageAt(problem.Index, problem.Rule))
            : (reading, contents);
    }

    private (LogReading Reading, LogContents Contents) ReadDotNext(LogReading server)
    {
        try
        {
            DotNext = new OfflineLog(Folder, server);
            return (DotNext.Reading, DotNext.Contents);
        }
        catch (ServerFailedException e)
        {
            throw new UsageException($"--data-dir \"{_given}\": {e.Message}", e);
        }
    }

    private UsageException Damaged(LogDamage damage) => new($"--data-dir \"{_given}\": {damage}");

    private string WhatElse()
    {
        string[] servers = [.. Directory.EnumerateDirectories(Folder)
            .Where(each => Directory.EnumerateFiles(each, "log-*.seg").Any())
            .Order(StringComparer.Ordinal)];
        if (servers.Length > 0)
        {
            return $"must be the directory of one server, such as {Path.Combine(_given, Path.GetFileName(servers[0]))}";
        }

        return Directory.EnumerateFileSystemEntries(Folder).Any()
            ? "is not a server's data folder: it contains no log segment"
            : "is empty: it contains no log";
    }

    private void TellProgress(LogProgress progress)
    {
        long now = _terminal.Time.GetTimestamp();
        if (_terminal.Time.GetElapsedTime(_toldAt, now) >= _progressEvery)
        {
            _toldAt = now;
            _terminal.Error.WriteLine(string.Create(CultureInfo.InvariantCulture,
                $"{progress.Segments} of {progress.Of} segments read, {progress.Bytes >> 20} MiB"));
        }
    }
}
