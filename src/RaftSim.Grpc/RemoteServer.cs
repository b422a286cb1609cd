using System.Net.Security;
using Grpc.Core;
using Grpc.Net.Client;
using RaftSim.Grpc.Protocol;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Grpc;

/// <summary>
/// A client for a server in another process that serves its state machine over gRPC. Commands, queries, watches and client
/// sessions work as with an in-process server; other requests are rejected. Concurrent requests are batched. After a lost
/// connection, the next request reconnects. Thread-safe.
/// </summary>
public sealed class RemoteServer : IBuiltInOperator, IAsyncDisposable
{
    private const int ReplyBytesMax = 2 * Limits.MessageBytesMax;

    // A server that does not respond for this long is considered unreachable.
    private static readonly TimeSpan _pingInterval = TimeSpan.FromSeconds(5);

    private readonly GrpcChannel _channel;
    private readonly bool _ownsChannel;
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private PipelineClient? _pipeline;

    /// <summary>Prepares a connection. Nothing is sent before the first request.</summary>
    /// <param name="address">The address of the server's gRPC port, such as <c>http://10.0.0.1:4650</c>.</param>
    /// <exception cref="ArgumentException">The address is not an absolute http or https URL, or its proxy is invalid.</exception>
    public RemoteServer(string address)
        : this(address, new SslClientAuthenticationOptions())
    {
    }

    /// <summary>Prepares a connection with TLS settings, such as a client certificate (mTLS) or a private CA.</summary>
    /// <param name="address">The address of the server's gRPC port, such as <c>https://10.0.0.1:4650</c>.</param>
    /// <param name="tls">The settings.</param>
    /// <exception cref="ArgumentException">The address is not an absolute http or https URL, or its proxy is invalid.</exception>
    public RemoteServer(string address, SslClientAuthenticationOptions tls)
        : this(address, tls ?? throw new ArgumentNullException(nameof(tls)), Environment.GetEnvironmentVariable)
    {
    }

    /// <summary>
    /// Uses a custom channel. The caller disposes it. Set <see cref="SocketsHttpHandler.KeepAlivePingDelay"/> in its handler:
    /// without it, calls hang for minutes when the server's machine fails. Set
    /// <see cref="GrpcChannelOptions.MaxReceiveMessageSize"/> to 32 MiB: a response above that limit closes the connection for
    /// all requests. For many watches, set <see cref="SocketsHttpHandler.EnableMultipleHttp2Connections"/>. Turn
    /// <see cref="SocketsHttpHandler.AllowAutoRedirect"/> off: a redirect would send the token to any address.
    /// </summary>
    /// <param name="channel">The channel to the server.</param>
    public RemoteServer(GrpcChannel channel)
        : this(channel ?? throw new ArgumentNullException(nameof(channel)), channel.Target)
    {
    }

    /// <summary>Prepares a connection whose proxy comes from the given environment.</summary>
    internal RemoteServer(string address, SslClientAuthenticationOptions tls, Func<string, string?> getEnv)
        : this(ChannelTo(address, tls, new(getEnv)), address)
    {
        _ownsChannel = true;
    }

    private RemoteServer(GrpcChannel channel, string name)
    {
        _channel = channel;
        Name = name;
    }

    /// <summary>The address of the server.</summary>
    public string Name { get; }

    /// <summary>Empty: the region is not known here.</summary>
    public string Region => "";

    /// <summary>The secret of a token, for a server with access control. White space around it is ignored.</summary>
    /// <exception cref="ArgumentException">It is only white space, or is not printable ASCII.</exception>
    public string? Token
    {
        get;
        init => field = value is { Length: > 0 } && TokenSecret.FindHeaderError(value) is { } rule
            ? throw new ArgumentException($"{nameof(Token)}: {rule}", nameof(value))
            : value;
    }

    /// <inheritdoc/>
    public async Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        cancellationToken.ThrowIfCancellationRequested();
        if (request is WaitRequest wait)
        {
            return await WaitAsync(wait, cancellationToken).ConfigureAwait(false);
        }

        if (ProtocolMap.Validate(request) is { } problem)
        {
            return new ErrorReply(ServerErrorKind.Refused, problem);
        }

        return await GetPipeline().SendAsync(request).WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Closes the connection. In-flight requests fail as after a lost connection.</summary>
    public async ValueTask DisposeAsync()
    {
        PipelineClient? last;
        lock (_gate)
        {
            _closed.TrySetResult();
            last = _pipeline;
        }

        if (last is not null)
        {
            await last.DisposeAsync().ConfigureAwait(false);
        }

        if (_ownsChannel)
        {
            _channel.Dispose();
        }
    }

    private static GrpcChannel ChannelTo(string address, SslClientAuthenticationOptions tls, ProxyRules proxies)
    {
        ArgumentNullException.ThrowIfNull(address);
        if (!Uri.TryCreate(address, UriKind.Absolute, out Uri? uri) || uri is not { Scheme: "http" or "https" })
        {
            throw new ArgumentException($"\"{address}\" is not an address such as http://10.0.0.1:4650.", nameof(address));
        }

        if (proxies.ProblemFor(uri) is { } problem)
        {
            throw new ArgumentException(problem, nameof(address));
        }

        SocketsHttpHandler handler = new()
        {
            KeepAlivePingDelay = _pingInterval,
            KeepAlivePingTimeout = _pingInterval,
            ConnectTimeout = _pingInterval,
            SslOptions = tls,
            Proxy = proxies,
            AllowAutoRedirect = false,

            // Each watch uses one of the concurrent HTTP/2 streams that the server allows per connection.
            EnableMultipleHttp2Connections = true,
        };
        RedirectHandler redirects = new(handler, [uri]) { IsRestricted = true };

        // Wrapped in an HttpClient: given the handler directly, the channel would reject calls for up to two minutes after the
        // server is back.
        HttpClient client = new(redirects) { Timeout = Timeout.InfiniteTimeSpan };
        return GrpcChannel.ForAddress(uri, new GrpcChannelOptions
        {
            HttpClient = client, DisposeHttpClient = true, MaxReceiveMessageSize = ReplyBytesMax,
        });
    }

    // Each blocking query is a separate call. In the pipeline, it would occupy a command's slot, even after it was cancelled.
    private async Task<ServerReply> WaitAsync(WaitRequest request, CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(_closed.Task.IsCompleted, this);
        using CancellationTokenSource lifetime = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task<ServerReply> reply = CallAsync(request, new CallOptions(Headers(), cancellationToken: lifetime.Token));
        if (await Task.WhenAny(reply, _closed.Task).ConfigureAwait(false) != reply)
        {
            await lifetime.CancelAsync().ConfigureAwait(false);
        }

        ServerReply result = await reply.ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        return result;
    }

    private async Task<ServerReply> CallAsync(WaitRequest request, CallOptions options)
    {
        try
        {
            Watches.WatchesClient client = new(_channel);
            return request switch
            {
                Server.WatchRequest watch => WaitMap.FromMessage(
                    await client.WatchAsync(new() { After = watch.After.Value, MaxReplyBytes = ReplyBytesMax }, options)
                        .ConfigureAwait(false)),
                Server.WaitForIndexRequest wait => WaitMap.FromMessage(
                    await client.WaitForIndexAsync(new() { Index = wait.Index.Value }, options).ConfigureAwait(false)),
                _ => throw new NotSupportedException($"{request.GetType().Name} has no call"),
            };
        }
        catch (RpcException e)
        {
            return WaitMap.FromFailure(e.Status, Name);
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            return WaitMap.Unreachable(Name, "the connection was closed");
        }
    }

    private Metadata Headers() => Token is { Length: > 0 } token ? new() { { "x-nomad-token", TokenSecret.Trim(token) } } : [];

    private PipelineClient GetPipeline()
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_closed.Task.IsCompleted, this);
            if (_pipeline is null or { HasEnded: true })
            {
                _pipeline = new PipelineClient(new StateMachine.StateMachineClient(_channel).Pipeline(Headers()), Name);
            }

            return _pipeline;
        }
    }
}
