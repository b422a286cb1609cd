using System.Net;
using System.Net.Sockets;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>Opens connections to one server, which may have several addresses.</summary>
/// <param name="owner">The transport, for its options.</param>
/// <param name="name">The server's address, as it appears in envelopes.</param>
/// <param name="routes">The IP addresses of that name.</param>
internal sealed class TcpDialer(TcpTransport owner, ServerAddress name, TcpRoutes routes)
{
    // An address gets at least a quarter of the connect timeout. If some addresses were not tried, the next attempt begins with
    // them.
    private const int AddressesPerAttempt = 4;

    private bool _isPlaintext;

    /// <summary>
    /// Tries each resolved address until one completes the handshake. The remaining timeout is divided among them, so that
    /// an unresponsive address leaves time for the next. Throws <see cref="IOException"/> with the reasons if all fail. Its
    /// inner exception is a connection-refused error if no process listens at any of them.
    /// </summary>
    /// <param name="purpose">The purpose of the connection, as defined by <see cref="TcpHandshake"/>.</param>
    /// <param name="context">Where the caller and the connection run.</param>
    /// <param name="closing">Cancels the attempt.</param>
    public async Task<TransportChannel> ConnectAsync(string purpose, IoContext context, CancellationToken closing)
    {
        Request request = new(purpose, context);
        try
        {
            return await AttemptAsync(request, closing).ConfigureAwait(false);
        }
        catch (RedialException redial)
        {
            try
            {
                return await owner.GetOrAddDialer(redial.Address).AttemptAsync(request, closing).ConfigureAwait(false);
            }
            catch (RedialException again)
            {
                throw new IOException(again.Message, again);
            }
        }
    }

    /// <summary>Opens a trial connection. Unlike the others, it follows no redial, which would lead to another server.</summary>
    /// <param name="disk">The disk id that the server must have; <see langword="null"/> if it is not asked for one.</param>
    /// <param name="context">Where the caller and the connection run.</param>
    /// <param name="closing">Cancels the attempt.</param>
    public Task<TransportChannel> ConnectTrialAsync(DiskId? disk, IoContext context, CancellationToken closing)
    {
        // Every release accepts any number of connections for a lane. A stream would be passed on to its engine.
        Request request = new(TcpHandshake.NameOf(Lane.Datagram), context)
        {
            IsTrial = true, Expected = disk is { } id ? new(id, name) : null,
        };
        return AttemptAsync(request, closing);
    }

    private async Task<TransportChannel> AttemptAsync(Request request, CancellationToken closing)
    {
        using CancellationTokenSource timeout = new(owner.Options.ConnectTimeout, request.Context.Time);
        using CancellationTokenSource linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, closing);
        try
        {
            return await TryAllAsync(request, linked.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (!closing.IsCancellationRequested)
        {
            throw new IOException($"its name was not resolved within {Rounded(owner.Options.ConnectTimeout)}", e);
        }
    }

    private async Task<TransportChannel> TryAllAsync(Request request, CancellationToken cancellation)
    {
        long start = request.Context.Time.GetTimestamp();
        TimeSpan minBudget = owner.Options.ConnectTimeout / AddressesPerAttempt;
        using CancellationTokenSource slowLookup = new(minBudget, request.Context.Time);
        (IPEndPoint[] candidates, bool isCached) =
            await routes.FindAsync(request.Context.Loop, slowLookup.Token, cancellation).ConfigureAwait(false);
        List<string> reasons = [];
        SocketException? refusal = null;
        int refusals = 0;
        foreach (IPEndPoint candidate in candidates)
        {
            TimeSpan remaining = owner.Options.ConnectTimeout - request.Context.Time.GetElapsedTime(start);
            if (cancellation.IsCancellationRequested || remaining <= TimeSpan.Zero)
            {
                routes.Prefer(candidate);
                break;
            }

            TimeSpan evenBudget = remaining / (candidates.Length - reasons.Count);
            TimeSpan budget = evenBudget > minBudget ? evenBudget : minBudget;
            try
            {
                TransportChannel channel = await ConnectAsync(candidate, request, budget, cancellation).ConfigureAwait(false);
                routes.Prefer(candidate);
                return channel;
            }
            catch (RedialException) when (!request.IsTrial)
            {
                routes.Prefer(candidate);
                throw;
            }
            catch (Exception e)
            {
                string reason = e is OperationCanceledException ? $"no response within {Rounded(budget)}" : e.Message;
                if (e is SocketException { SocketErrorCode: SocketError.ConnectionRefused } refused)
                {
                    refusal = refused;
                    refusals++;
                }

                reasons.Add(candidates.Length == 1 ? reason : $"{candidate.Address}: {reason}");
            }
        }

        if (reasons.Count == 0)
        {
            // Name resolution used up the timeout.
            throw new OperationCanceledException(cancellation);
        }

        // Servers usually have the same settings, so this one's listener suggests why the other refuses.
        bool isRefused = refusals == reasons.Count;
        if (isRefused && owner.Options.Listen.Address.Equals(IPAddress.Any)
            && Array.TrueForAll(candidates, static candidate => candidate.AddressFamily == AddressFamily.InterNetworkV6))
        {
            reasons.Add($"it has only IPv6 addresses, so its {SettingNames.Bind} must be [::]:PORT, and not 0.0.0.0:PORT");
        }

        string prefix = isCached ? "its name was not resolved, and its previous address failed: " : "";
        throw new IOException(prefix + string.Join("; ", reasons), isRefused ? refusal : null);
    }

    private async Task<TransportChannel> ConnectAsync(
        IPEndPoint candidate, Request request, TimeSpan budget, CancellationToken cancellation)
    {
        using CancellationTokenSource timeout = new(budget, request.Context.Time);
        using CancellationTokenSource linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        try
        {
            TransportChannel channel =
                await OpenAsync(candidate, request, owner.Certificates, linked.Token).ConfigureAwait(false);
            RecordTlsUse(candidate, isPlaintext: false);
            return channel;
        }
        catch (TcpHandshakeException e) when (e.IsPlaintextPeer && owner.Certificates is { Options.RpcUpgradeMode: true })
        {
            TransportChannel channel =
                await OpenAsync(candidate, request, certificates: null, linked.Token).ConfigureAwait(false);
            RecordTlsUse(candidate, isPlaintext: true);
            return channel;
        }
    }

    private async Task<TransportChannel> OpenAsync(
        IPEndPoint candidate, Request request, TlsCertificates? certificates, CancellationToken cancellation)
    {
        Socket socket = new(candidate.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        TcpChannel tcp = new(socket) { DialedAddress = candidate.Address };
        TransportChannel channel = tcp;
        TimeSpan stalledBefore = request.Context.Listening.GetStalledTime();
        try
        {
            TcpSockets.Configure(socket, owner.Options.WriteTimeout);
            TcpSockets.DisableSynRetries(socket);
            tcp.Loop = request.Context.Loop;
            await tcp.ConnectAsync(candidate, cancellation).ConfigureAwait(false);
            if (owner.Options.UpgradeToWebSocket is { } upgrade)
            {
                NetworkStream stream = new(socket, ownsSocket: true);
                WebSocketConnection webSocket = await upgrade(stream, name, cancellation).ConfigureAwait(false);
                channel = new WebSocketChannel(webSocket) { DialedAddress = candidate.Address };
            }
            else if (certificates is not null)
            {
                await tcp.ConnectTlsAsync(certificates, cancellation).ConfigureAwait(false);
            }

            Task handshake = request.Expected is { } expected
                ? TcpHandshake.CheckIdentityAsync(channel, expected, cancellation)
                : TcpHandshake.InitiateAsync(channel, request.Purpose, cancellation);
            await handshake.ConfigureAwait(false);
            return channel;
        }
        catch (Exception e)
        {
            channel.Close();
            TimeSpan stalled = request.Context.Listening.GetStalledTime() - stalledBefore;
            if (stalled >= owner.Options.ConnectTimeout / 2 && MayResultFromStall(e))
            {
                throw new IOException("this server stalled while connecting: it was paused, or its thread pool is starved", e);
            }

            throw;
        }
    }

    // During a stall, the peer's own handshake timeout closes the connection, which looks like a rejection.
    private static bool MayResultFromStall(Exception failure) => failure switch
    {
        TcpHandshakeException handshake => handshake.MayBeHarmless,
        SocketException socket => socket.SocketErrorCode != SocketError.ConnectionRefused,
        _ => failure is not RedialException,
    };

    // Upgrade mode must stay on while any server lacks TLS, so the operator needs to know which ones do. Logged only on change.
    private void RecordTlsUse(IPEndPoint candidate, bool isPlaintext)
    {
        if (Interlocked.Exchange(ref _isPlaintext, isPlaintext) != isPlaintext)
        {
            TcpTransport.Log.WithoutTls(owner.Logger, candidate, isPlaintext ? "without" : "with");
        }
    }

    private static Duration Rounded(TimeSpan time) => Duration.Microseconds((long)time.TotalMicroseconds).Rounded();

    private readonly record struct Request(string Purpose, IoContext Context)
    {
        public bool IsTrial { get; init; }

        /// <summary>The identity that a trial asks for in place of its purpose, if any.</summary>
        public TrialIdentity? Expected { get; init; }
    }
}
