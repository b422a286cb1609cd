using Microsoft.Extensions.Logging;
using RaftSim.Server;
using RaftSim.Storage;

namespace RaftSim.Runtime;

/// <summary>Factories for a server's transport and directories.</summary>
/// <param name="OpenTransport">Creates a listening transport and returns the address at which others reach it.</param>
/// <param name="OpenDisk">Opens the data directory, given the callback for completions.</param>
/// <param name="EngineFolder">Returns the parent of the directories of the engine and of an on-disk state machine.</param>
internal sealed record ServerParts(
    Func<Action<Envelope>, (ITransport Transport, ServerAddress Address)> OpenTransport,
    Func<Action<DiskCompletion>, IDisk> OpenDisk,
    Func<string> EngineFolder)
{
    /// <summary>Called when the server has stopped.</summary>
    public Action Release { get; init; } = static () => { };

    /// <summary>The link for injecting network partitions; <see langword="null"/> if there is none.</summary>
    public ServerLink? Link { get; init; }

    /// <summary>Creates the directory of an on-disk state machine if it does not exist, and returns its path.</summary>
    public string CreateStateFolder()
    {
        string folder = Path.GetFullPath(Path.Combine(EngineFolder(), "state"));
        PrivateFiles.CreateFolder(folder);
        return folder;
    }

    /// <summary>Returns the factories that the options describe.</summary>
    public static ServerParts Of(RaftServerOptions options, ILoggerFactory? loggers)
    {
        ArgumentNullException.ThrowIfNull(options);
        ScratchFolder scratch = new();
        return new ServerParts(
            received => OpenTransportOf(options, received, loggers),
            completed => OpenDiskOf(options, new MemoryDisk(), completed),
            () => options.DataFolder ?? scratch.Path)
        {
            Release = scratch.Delete,
        };
    }

    /// <summary>Opens the transport that the options describe.</summary>
    public static (ITransport Transport, ServerAddress Address) OpenTransportOf(
        RaftServerOptions options, Action<Envelope> received, ILoggerFactory? loggers)
    {
        if (options.Transport is not null)
        {
            ITransport custom = options.Transport(received);
            if (custom is TcpTransport { UsesWebSockets: true } webSockets && options.Engine is null)
            {
                webSockets.HoldUntilFlush();
            }

            return (custom, options.Address);
        }

        TcpTransportOptions settings = options.ToTcpOptions();
        QueuedLoggers queued = QueuedLoggers.Of(loggers);
        TlsCertificates? own = settings.Certificates is null && options.Tls.IsOn
            ? TlsCertificates.Open(options.Tls, options.Region, queued)
            : null;
        TcpTransport tcp = new(
            settings with { Certificates = own ?? settings.Certificates },
            received,
            logger: queued.CreateLogger<TcpTransport>())
        {
            OwnCertificates = own,
        };
        try
        {
            if (options.Engine is null)
            {
                // Only for the built-in engine: others may send from their own threads.
                tcp.HoldUntilFlush();
            }

            tcp.Start();
        }
        catch (TransportStartException e)
        {
            own?.Dispose();
            throw new ServerFailedException($"Raft address of {options.Name}: {e.Message}", e);
        }

        ServerAddress address = OwnPlace.Of(options).Address;
        return (tcp, address.IsNone ? tcp.Address : address);
    }

    /// <summary>
    /// Opens the data directory that the options describe. With an engine other than the built-in one, the directory gets that
    /// engine's marker, and the server's own files go into a subdirectory.
    /// </summary>
    public static IDisk OpenDiskOf(RaftServerOptions options, MemoryDisk memory, Action<DiskCompletion> completed)
    {
        if (options.DataFolder is not { } folder)
        {
            return new MemoryFolder(memory, completed);
        }

        if (options.Engine is null)
        {
            EngineMark.RequireNone(folder);
            return new FileDisk(folder, completed);
        }

        EngineMark.Claim(folder, options.Engine.Name);
        return new FileDisk(Path.Combine(folder, EngineMark.ServerFolder), completed);
    }
}
