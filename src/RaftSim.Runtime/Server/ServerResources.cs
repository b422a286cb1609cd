using System.Net;
using Microsoft.Extensions.Logging;
using RaftSim.Server;
using RaftSim.Storage;

namespace RaftSim.Runtime;

/// <summary>Factories for a server's transport and directories.</summary>
/// <param name="OpenTransport">Creates a listening transport and returns the address at which others reach it.</param>
/// <param name="OpenDisk">Opens the data directory, given the callback for completions.</param>
/// <param name="EngineDirectory">Returns the parent of the directories of the engine and of an on-disk state machine.</param>
internal sealed record ServerResources(
    Func<Action<Envelope>, (ITransport Transport, ServerAddress Address)> OpenTransport,
    Func<Action<DiskCompletion>, IDisk> OpenDisk,
    Func<string> EngineDirectory)
{
    /// <summary>Called when the server has stopped.</summary>
    public Action Release { get; init; } = static () => { };

    /// <summary>The link for injecting network partitions; <see langword="null"/> if there is none.</summary>
    public ServerLink? Link { get; init; }

    /// <summary>The full path of the directory of an on-disk state machine.</summary>
    public string StateDirectory => Path.GetFullPath(Path.Combine(EngineDirectory(), "state"));

    /// <summary>Creates the directory of an on-disk state machine if it does not exist, and returns its path.</summary>
    public string CreateStateDirectory()
    {
        PrivateFiles.CreateDirectory(StateDirectory);
        return StateDirectory;
    }

    /// <summary>Returns the factories that the options describe.</summary>
    public static ServerResources Of(RaftServerOptions options, ILoggerFactory? loggers)
    {
        ArgumentNullException.ThrowIfNull(options);
        ScratchDirectory scratch = new();
        return new ServerResources(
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
                webSockets.DeferUntilFlush();
            }

            return (custom, options.Address);
        }

        TcpTransportOptions settings = options.ToTcpOptions();
        RequireAuthentication(options, settings);
        QueuedLoggerFactory queued = QueuedLoggerFactory.Of(loggers);
        TlsCertificates? ownedCertificates = settings.Certificates is null && options.Tls.IsEnabled
            ? TlsCertificates.Open(options.Tls, options.Region, queued)
            : null;
        TcpTransport tcp = new(
            settings with { Certificates = ownedCertificates ?? settings.Certificates },
            received,
            logger: queued.CreateLogger<TcpTransport>())
        {
            OwnedCertificates = ownedCertificates,
        };
        try
        {
            if (options.Engine is null)
            {
                // Only for the built-in engine: others may send from their own threads.
                tcp.DeferUntilFlush();
            }

            tcp.Start();
        }
        catch (TransportStartException e)
        {
            ownedCertificates?.Dispose();
            throw new ServerFailedException($"Raft address of {options.Name}: {e.Message}", e);
        }

        ServerAddress address = ServerEndpoints.Of(options).Address;
        return (tcp, address.IsNone ? tcp.Address : address);
    }

    /// <summary>
    /// Opens the data directory that the options describe. With an engine other than the built-in one, the directory gets that
    /// engine's marker, and the server's own files go into a subdirectory.
    /// </summary>
    public static IDisk OpenDiskOf(RaftServerOptions options, MemoryDisk memory, Action<DiskCompletion> completed)
    {
        if (options.DataFolder is not { } directory)
        {
            return new InMemoryDirectory(memory, completed);
        }

        UnusedDirectory.ReleaseFor(directory, options.Engine?.Name);
        if (options.Engine is null)
        {
            EngineMarker.RequireNone(directory, isServer: true);
            return new FileDisk(directory, completed) { Intercept = options.InterceptDisk };
        }

        EngineMarker.Claim(directory, options.Engine.Name);
        return new FileDisk(Path.Combine(directory, EngineMarker.ServerDirectory), completed)
        {
            Intercept = options.InterceptDisk,
            Marker = new(Path.GetFullPath(Path.Combine(directory, EngineMarker.FileName)), Open: null),
        };
    }

    private static void RequireAuthentication(RaftServerOptions options, TcpTransportOptions tcp)
    {
        if ((tcp.Certificates?.Options ?? options.Tls) is { IsEnabled: false, Rpc: true }
            && !IPAddress.IsLoopback(tcp.Listen.Address))
        {
            throw new ServerFailedException(
                $"anyone who reaches the Raft address {tcp.Listen} of {options.Name} could read and change all data. Set "
                + "Tls:CaFile, Tls:CertFile and Tls:KeyFile in the server's settings, as docs/guides/SECURITY.md shows. Or, if a "
                + "firewall keeps strangers out, set Tls:Rpc to false");
        }
    }
}
