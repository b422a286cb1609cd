using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Client;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Client;

/// <summary>Tests how the client uses connections and time.</summary>
public sealed class ClientConnectionTests
{
    private const string Stored = """{"Path":"a","ModifyIndex":4}""";

    [Theory]
    [InlineData("a:1", false, "http://a:1")]
    [InlineData("a:1, [::1]:2,https://c", false, "http://a:1 http://[::1]:2 https://c")]
    [InlineData("http://me:x,y:3@a,10.0.0.1:2", true, "http://a https://10.0.0.1:2")]
    public void An_address_needs_no_scheme(string list, bool hasTls, string expected) =>
        Assert.Equal(expected.Split(' '), ApiAddress.ParseAll(new("", list), hasTls).Select(static address => address.Url));

    [Fact]
    public async Task A_retry_uses_a_new_connection()
    {
        using RawServer balancer = new((connection, _) => connection == 0 ? "500 No cluster leader" : $"200 {Stored}");
        using ClusterClient client = new(new ClusterClientOptions { Address = balancer.Address, RetryTime = Wait.Timeout });

        Assert.NotNull(await client.GetVariableAsync("a"));
    }

    [Fact]
    public async Task A_local_cluster_cannot_name_another_host()
    {
        // Port 1 responds as a killed server of `raftsim cluster` does, but lists a server on another host.
        const string Servers = """{"Servers":[{"State":"killed","Http":"a:1"},{"State":"running","Http":"b:2"}]}""";
        string? asked = null;
        using ClusterClient client = Connect(target =>
        {
            asked = target.Authority;
            bool isStopped = target is { Port: 1, AbsolutePath: not "/ui/lab" };
            return (isStopped ? HttpStatusCode.ServiceUnavailable : HttpStatusCode.OK, IsLab(target) ? Servers : Stored);
        });

        await client.GetVariableAsync("a");

        Assert.Equal("a:2", asked);
    }

    // Behind a forwarded port, the listed port belongs to another program.
    [Theory]
    [InlineData("http://a:1", "hush", null, "a:1")]
    [InlineData("http://a:1", null, "ann:hush", "a:1")]
    [InlineData("http://ann:hush@a:1", null, null, "a:1")]
    [InlineData("https://a:1", "hush", null, "a:2")]
    public async Task Credentials_go_to_another_port_of_a_local_cluster_only_with_TLS(
        string address, string? token, string? login, string expected)
    {
        const string Servers = """{"Servers":[{"State":"killed","Http":"a:1"},{"State":"running","Http":"a:2"}]}""";
        string? asked = null;
        using ClusterClient client = new(new ClusterClientOptions
        {
            Address = address,
            Token = token,
            HttpAuth = login,
            RetryTime = Wait.Timeout,
            Handler = () => new StubHandler(target =>
            {
                bool isFirst = asked is null;
                asked = target.Authority;
                return (isFirst ? HttpStatusCode.ServiceUnavailable : HttpStatusCode.OK, IsLab(target) ? Servers : Stored);
            }),
        });

        await client.GetVariableAsync("a");

        Assert.Equal(expected, asked);
    }

    [Fact]
    public async Task A_connection_that_is_reset_as_it_opens_is_retried()
    {
        // SocketsHttpHandler throws this exception after such a reset.
        int requests = 0;
        using ClusterClient client = Connect(
            _ => requests++ == 0 ? throw new SocketException((int)SocketError.NotConnected) : (HttpStatusCode.Conflict, "{}"));

        // Nothing was sent, so even a check-and-set has a known outcome.
        ClusterException error = await Assert.ThrowsAsync<ClusterException>(() => client.DeleteVariableAsync("a", 3));

        Assert.Equal(ClusterErrorKind.Conflict, error.Kind);
    }

    [Fact]
    public async Task A_deletion_whose_connection_closes_is_not_reported_as_a_conflict()
    {
        int deletions = 0;
        using RawServer server = new((_, request) =>
            (request.StartsWith("GET", StringComparison.Ordinal) ? 0 : ++deletions) switch { 0 => $"200 {Stored}", 1 => null,
                _ => "409 {}" });
        using ClusterClient client = new(new ClusterClientOptions { Address = server.Address, RetryTime = Wait.Timeout });
        await client.GetVariableAsync("a");

        ClusterException error = await Assert.ThrowsAsync<ClusterException>(() => client.DeleteVariableAsync("a", 3));

        Assert.Equal(ClusterErrorKind.OutcomeUnknown, error.Kind);
    }

    [Theory]
    [InlineData(false, 2, 3, "ab")]
    [InlineData(true, 1, 2, "ab")]
    [InlineData(false, 20, 30, "abc")]
    public Task A_call_to_hanging_servers_ends_near_its_timeout(bool locks, int seconds, int limit, string asked) =>
        TestBed.OnThreadAsync(() =>
    {
        FakeTimeProvider time = new();
        HangingHandler servers = new();
        TimeSpan timeout = TimeSpan.FromSeconds(seconds);
        using ClusterClient client = new(new ClusterClientOptions
        {
            Address = "a:1,b:1,c:1", Time = time, Handler = () => servers, RetryTime = locks ? Wait.Timeout : timeout,
        });
        Task call = locks ? client.TryLockAsync("a", timeout) : client.GetVariableAsync("a");

        for (int step = 0; step < limit * 100; step++)
        {
            time.Advance(TimeSpan.FromMilliseconds(10));
        }

        Assert.Equal(ClusterErrorKind.Unavailable, Assert.IsType<ClusterException>(call.Exception?.InnerException).Kind);
        Assert.Equal(asked, string.Concat(servers.Hosts));
        return true;
    });

    [Fact]
    public Task A_caller_in_the_queue_of_a_lock_learns_that_the_cluster_is_unavailable() => TestBed.OnThreadAsync(() =>
    {
        FakeTimeProvider time = new();
        using ClusterClient client = new(new ClusterClientOptions { Time = time, Handler = static () => new HangingHandler() });
        Task first = client.TryLockAsync("a", TimeSpan.FromHours(1));
        Task second = client.TryLockAsync("a", TimeSpan.FromSeconds(1));

        for (int step = 0; step < 1_000_000 && !second.IsCompleted; step++)
        {
            time.Advance(TimeSpan.FromMilliseconds(1));
        }

        Assert.False(first.IsCompleted);
        Assert.Equal(ClusterErrorKind.Unavailable, Assert.IsType<ClusterException>(second.Exception?.InnerException).Kind);
        return true;
    });

    [Fact]
    public async Task Locks_and_watches_wait_for_a_cluster_that_starts_later()
    {
        int port = ChildServer.FreePorts(1)[0];
        using SemaphoreSlim waiting = new(0);
        using ClusterClient client =
            new(new ClusterClientOptions { Address = $"127.0.0.1:{port}", RetryTime = default, Log = _ => waiting.Release() });
        Task<VariableLock> locking = client.LockAsync("a", new() { Ttl = TimeSpan.FromHours(1) });
        Task<Variable?> watching = client.WatchVariableAsync("a").FirstAsync().AsTask();
        await Task.WhenAll(waiting.WaitAsync(), waiting.WaitAsync()).DefaultTimeout();

        using RawServer server = new(static (_, request) => ScriptedServer.SuccessFor(request), port);

        await using VariableLock held = await locking.DefaultTimeout();
        Assert.NotNull(await watching.DefaultTimeout());
    }

    [Fact]
    [Slow]
    public async Task Callers_of_one_client_queue_for_a_lock_without_requests()
    {
        await using ScriptedServer server = await ScriptedServer.StartAsync(_ => ScriptedServer.Success);
        using ClusterClient client = new(new ClusterClientOptions { Address = server.Url, Time = RunningTime.Clock });
        LockOptions terms = new() { Ttl = TimeSpan.FromHours(1) };
        VariableLock first = await client.LockAsync("a", terms);
        int requests = server.Requests.Length;
        Task[] others =
            [.. Enumerable.Range(0, 150).Select(async _ => await (await client.LockAsync("a", terms)).DisposeAsync())];

        Assert.Null(await client.TryLockAsync("a"));
        Assert.Equal(requests, server.Requests.Length);
        await first.DisposeAsync();
        await Task.WhenAll(others).DefaultTimeout();
        Assert.Equal(151 * (requests + 1), server.Requests.Length);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(150, BlockingQueries.ConcurrencyMax)]
    public Task Watches_share_a_bounded_number_of_blocking_queries(int paths, int queries) => TestBed.OnThreadAsync(() =>
    {
        HangingHandler server = new() { ServesPlainReads = true };
        using ClusterClient client =
            new(new ClusterClientOptions { Address = "a:1", Time = new FakeTimeProvider(), Handler = () => server });

        Task[] watches =
            [.. Enumerable.Range(0, 150).Select(i => client.WatchVariableAsync($"v{i % paths}").CountAsync().AsTask())];

        Assert.Equal(queries, server.Hosts.Count);
        return watches;
    });

    [Fact]
    public async Task A_conflict_has_the_current_variable_and_a_lost_lock_is_logged()
    {
        await using ScriptedServer server = await ScriptedServer.StartAsync(
            """409 {"ModifyIndex":4,"Items":{"n":"2"}}""", "404 variable not found", ScriptedServer.Success,
            ScriptedServer.Success, "409 variable doesn't hold a lock");
        FakeTimeProvider time = new();
        TaskCompletionSource<string> logged = new();
        ClusterClient client = new(new ClusterClientOptions { Address = server.Url, Time = time, Log = logged.SetResult });
        await using ServiceProvider services = new ServiceCollection().AddSharedClusterClient(client).BuildServiceProvider();
        Assert.Same(client, services.GetRequiredService<ClusterClient>());
        Dictionary<string, string> items = new() { ["n"] = "1" };

        ClusterException conflict = await Assert.ThrowsAsync<ClusterException>(() => client.PutVariableAsync("a", items, 3));
        await using VariableLock held = await client.LockAsync("a", new() { Ttl = TimeSpan.FromMinutes(100) });
        time.Advance(TimeSpan.FromMinutes(20));

        Assert.Equal((4UL, "2"), (conflict.Current!.ModifyIndex, conflict.Current.Items["n"]));
        Assert.StartsWith("A lock was lost, because", await logged.Task.DefaultTimeout(), StringComparison.Ordinal);
        Assert.Equal(ClusterErrorKind.Conflict, (await Assert.ThrowsAsync<ClusterException>(() => held.PutAsync(items))).Kind);
    }

    private static bool IsLab(Uri target) => target.AbsolutePath is "/ui/lab";

    private static ClusterClient Connect(Func<Uri, (HttpStatusCode Status, string Body)> respond) =>
        new(new ClusterClientOptions { Address = "a:1", Handler = () => new StubHandler(respond), RetryTime = Wait.Timeout });

    private sealed class HangingHandler : HttpMessageHandler
    {
        public ConcurrentQueue<string> Hosts { get; } = new();

        public bool ServesPlainReads { get; init; }

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (ServesPlainReads && request.RequestUri!.Query.Length == 0)
            {
                return Task.FromResult(new HttpResponseMessage { Content = new StringContent(Stored) });
            }

            Hosts.Enqueue(request.RequestUri!.Host);
            TaskCompletionSource<HttpResponseMessage> never = new();
            cancellationToken.Register(() => never.SetCanceled(cancellationToken));
            return never.Task;
        }
    }

    private sealed class StubHandler(Func<Uri, (HttpStatusCode Status, string Body)> respond) : HttpMessageHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            (HttpStatusCode status, string body) = await Task.Run(() => respond(request.RequestUri!), cancellationToken);
            return new(status) { Content = new StringContent(body) };
        }
    }

    // Gets the number of the connection and the request line, and returns "STATUS BODY", or null to close the connection.
    private sealed class RawServer : IDisposable
    {
        private readonly TcpListener _listener;

        public RawServer(Func<int, string, string?> respond, int port = 0)
        {
            _listener = new(IPAddress.Loopback, port);
            _listener.Start();
            _ = AcceptAsync(respond);
        }

        public string Address => $"{_listener.LocalEndpoint}";

        public void Dispose() => _listener.Dispose();

        private static async Task ServeAsync(TcpClient connection, Func<string, string?> respond)
        {
            using StreamReader reader = new(connection.GetStream());
            while (await reader.ReadLineAsync() is { } line)
            {
                int length = 0;
                while (await reader.ReadLineAsync() is { Length: > 0 } header)
                {
                    length = header.Split(": ") is ["Content-Length", var number] ? int.Parse(number, null) : length;
                }

                char[] body = new char[length];
                if (length > 0)
                {
                    await reader.ReadBlockAsync(body);
                }

                string request = line.Replace("HTTP/1.1", new(body), StringComparison.Ordinal);
                if ((request.Contains("/ui/lab", StringComparison.Ordinal) ? "404 " : respond(request)) is not { } reply)
                {
                    return;
                }

                await connection.GetStream().WriteAsync(System.Text.Encoding.ASCII.GetBytes(
                    $"HTTP/1.1 {reply[..3]} X\r\nContent-Length: {reply.Length - 4}\r\n\r\n{reply[4..]}"));
            }
        }

        private async Task AcceptAsync(Func<int, string, string?> respond)
        {
            for (int count = 0; ; count++)
            {
                int number = count;
                _ = ServeAsync(await _listener.AcceptTcpClientAsync(), request => respond(number, request));
            }
        }
    }
}
