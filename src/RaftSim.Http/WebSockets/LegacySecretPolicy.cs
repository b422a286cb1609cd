using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using RaftSim.Raft;
using RaftSim.Runtime;

namespace RaftSim.Http;

/// <summary>
/// Decides who gets the credential of version 0.4.0 during an upgrade, and retires it afterwards. That credential is a constant
/// hash of the secret, so whoever receives it can enter the cluster until then. Thread-safe.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "Its token source has no timer, and connections outlive the transport.")]
internal sealed class LegacySecretPolicy
{
    /// <summary>An empty file in the data directory, which records that the credential is retired.</summary>
    public const string MarkerName = "websocket-upgraded";

    // An old server that returns with an empty data directory is not a member for a moment, between its removal and its
    // admission.
    private const int ReadmissionRounds = 15;

    private static readonly TimeSpan _probeInterval = TimeSpan.FromSeconds(1);

    // The time in which a server without a configuration hears from upgraded peers whether the credential is retired.
    private static readonly TimeSpan _contactDelay = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _retired = new();
    private readonly RaftServerOptions _options;
    private readonly Func<ServerStatus> _status;
    private readonly ILogger _logger;

    // Guarded by _gate. The addresses are normalized, and come only from authenticated servers.
    private readonly Dictionary<ServerAddress, bool> _isUpgraded = [];
    private readonly List<ServerAddress> _connectedByLegacySecret = [];
    private ServerAddress _leader;
    private long _leaderNamedAt;
    private long? _firstRefusalAt;

    public LegacySecretPolicy(RaftServerOptions options, Func<ServerStatus> status, ILogger logger)
    {
        _options = options;
        _status = status;
        _logger = logger;
        if (File.Exists(Marker))
        {
            _retired.Cancel();
        }
    }

    /// <summary>Cancelled when all members are upgraded. From then on, the credential is neither sent nor accepted.</summary>
    public CancellationToken Retired => _retired.Token;

    private string? Marker => _options.DataFolder is { } directory ? Path.Combine(directory, MarkerName) : null;

    /// <summary>Whether an address is known to need the credential, and may have it.</summary>
    public bool IsNeededBy(ServerAddress address)
    {
        lock (_gate)
        {
            return !_isUpgraded.GetValueOrDefault(address.Normalized, true) && MayReceive(address);
        }
    }

    /// <summary>Returns whether an address may have the credential, after it has refused a hello as version 0.4.0 does.</summary>
    public bool TryFallBackAfterRefusal(ServerAddress address)
    {
        lock (_gate)
        {
            _firstRefusalAt ??= _options.SystemTime.GetTimestamp();
            return MayReceive(address);
        }
    }

    /// <summary>Records the leader that an authenticated server has named. A server that joins must reach it.</summary>
    public void RecordLeader(ServerAddress address)
    {
        lock (_gate)
        {
            _leader = address;
            _leaderNamedAt = _options.SystemTime.GetTimestamp();
        }
    }

    /// <summary>Records that a server has accepted or presented the credential. It may have been downgraded.</summary>
    public void RecordLegacyPeer(ServerAddress address)
    {
        lock (_gate)
        {
            if (_isUpgraded.GetValueOrDefault(address.Normalized, true))
            {
                _isUpgraded[address.Normalized] = false;
                WebSocketLog.LegacyPeer(_logger, address);
            }
        }
    }

    /// <summary>Records that a server's connection with the credential has opened or ended.</summary>
    public void RecordLegacyConnection(ServerAddress from, bool isOpen)
    {
        lock (_gate)
        {
            if (isOpen)
            {
                _connectedByLegacySecret.Add(from.Normalized);
                RecordLegacyPeer(from);
            }
            else
            {
                _connectedByLegacySecret.Remove(from.Normalized);
            }
        }
    }

    /// <summary>Records the message of a server that has completed the challenge and response.</summary>
    public void RecordUpgradedPeer(HandshakeMessage message)
    {
        lock (_gate)
        {
            _isUpgraded[message.From.Normalized] = true;
        }

        if (!message.RefusesLegacySecret)
        {
            return;
        }

        ServerAddress[] members = Members();
        if (members.Length == 0 || members.Any(message.From.IsSameAs))
        {
            Retire();
        }
    }

    /// <summary>
    /// Retires the credential when this server leads, and every member completes the challenge and response. Only the leader's
    /// configuration is certain to be current. The members learn of it from the next handshake.
    /// </summary>
    public async Task RetireWhenUpgradedAsync(ServerHost server, TcpTransport transport)
    {
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(Retired, transport.Closing);
        for (int rounds = 0; ; await Task.Delay(_probeInterval, _options.SystemTime, stop.Token).ConfigureAwait(false))
        {
            await server.WhenStatusAsync(static status => status.Role == RaftRole.Leader, stop.Token).ConfigureAwait(false);
            ServerAddress[] others = [.. Members().Where(member => !member.IsSameAs(server.Address))];
            bool passedProbes = !others.Any(IsNeededBy)
                && (await Task.WhenAll(others.Select(transport.ProbeAsync)).ConfigureAwait(false)).All(static isNew => isNew);
            bool areUpgraded = passedProbes
                && Members().All(member => member.IsSameAs(server.Address) || (others.Contains(member) && IsUpgraded(member)));
            rounds = areUpgraded ? rounds + 1 : 0;
            if (rounds > (HasLegacyConnection() ? ReadmissionRounds : 0))
            {
                Retire();
                await Task.WhenAll(others.Select(member => NotifyAsync(member, transport))).ConfigureAwait(false);
                return;
            }
        }
    }

    // Forces a handshake, because open connections can last for months without one.
    private async Task NotifyAsync(ServerAddress member, TcpTransport transport)
    {
        while (Members().Contains(member) && !await transport.ProbeAsync(member).ConfigureAwait(false))
        {
            await Task.Delay(_probeInterval, _options.SystemTime, transport.Closing).ConfigureAwait(false);
        }
    }

    private bool HasLegacyConnection()
    {
        lock (_gate)
        {
            return _connectedByLegacySecret.Count > 0;
        }
    }

    private ServerAddress[] Members() => [.. _status().Configuration.Servers.ToArray().Select(static member => member.Address)];

    // A probe alone does not show this, because it may have been redirected to another server.
    private bool IsUpgraded(ServerAddress address)
    {
        lock (_gate)
        {
            return _isUpgraded.GetValueOrDefault(address.Normalized);
        }
    }

    // An address from a join request is none of these.
    private bool MayReceive(ServerAddress address)
    {
        if (Retired.IsCancellationRequested || IsUpgraded(address))
        {
            return false;
        }

        ServerAddress[] members = Members();
        bool isInitialContact = members.Length == 0
            && _firstRefusalAt is { } refusedAt && _options.SystemTime.GetElapsedTime(refusedAt) >= _contactDelay
            && _options.Peers.Select(static peer => peer.Address).Concat(_options.Join).Any(address.IsSameAs);

        // A former leader may have been removed, and its address reused.
        bool isLeader = _status().Leader.IsNone && address.IsSameAs(_leader)
            && _options.SystemTime.GetElapsedTime(_leaderNamedAt) <= _options.FailureTimeout.ToTimeSpan();
        return isInitialContact || isLeader || members.Any(address.IsSameAs)
            || _connectedByLegacySecret.Contains(address.Normalized);
    }

    private void Retire()
    {
        if (Retired.IsCancellationRequested)
        {
            return;
        }

        _retired.Cancel();
        try
        {
            if (Marker is { } marker)
            {
                PrivateFiles.OpenHandle(marker, FileMode.OpenOrCreate, FileShare.ReadWrite).Dispose();
                FileSync.SyncDirectory(_options.DataFolder!);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            WebSocketLog.MarkerFailed(_logger, Marker!, e.Message);
        }

        WebSocketLog.LegacySecretRetired(_logger);
    }
}
