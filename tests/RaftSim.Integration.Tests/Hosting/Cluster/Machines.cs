using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Http;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Servers with data directories, which all have the same settings. Nothing initializes them implicitly.</summary>
/// <param name="engine">The engine.</param>
/// <param name="peers">The names in <see cref="RaftServerOptions.Peers"/>.</param>
/// <param name="join">The names in <see cref="RaftServerOptions.Join"/>.</param>
internal sealed class Machines(string engine, string[] peers, string[] join) : IAsyncDisposable
{
    private const string ReadToken = "a-token-with-only-operator-read";

    private readonly TempDirectory _directory = new();
    private readonly LoopbackHub _hub = new() { EncodesMessages = true };
    private readonly Dictionary<string, ServerHost> _hosts = new(StringComparer.Ordinal);

    public static string[] Three { get; } = ["s1", "s2", "s3"];

    public bool PrunesServers { get; init; }

    public bool HasFixedIds { get; init; }

    /// <summary>The latest process of a server.</summary>
    public ServerHost this[string name] => _hosts[name];

    public static Task<ReportedEvent> EventAsync(string server, string part) => Wait.ForEventAsync(
        reported => reported.Server == server && reported.Event.Text.Contains(part, StringComparison.Ordinal), part);

    public string PathOf(string name) => Path.Combine(_directory.Path, name);

    public bool Init(string name) => ServerHost.InitCluster(PathOf(name));

    public string[] RequestsOf(string name) => Directory.GetFiles(PathOf(name), "init-*");

    public void Move(string source, string target) => Directory.Move(PathOf(source), PathOf(target));

    public async Task<ServerHost> StartAsync(string name, Action<RaftServerOptions>? configure = null) =>
        _hosts[name] = await TestBed.StartSingleAsync(new SumMachine(), options =>
        {
            options.Name = name;
            options.Id = HasFixedIds ? new(name) : default;
            options.Engine = Engines.Of(engine);
            options.DataFolder = PathOf(name);
            options.InitialAutopilot = options.InitialAutopilot with { CleanupDeadServers = PrunesServers };
            TestBed.Connect(options, _hub);
            Array.ForEach(peers, peer => options.Peers.Add(new(peer, new($"{peer}:1"))));
            Array.ForEach(join, member => options.Join.Add(new($"{member}:1")));
            configure?.Invoke(options);
        });

    public async Task StartAllAsync(params string[] names)
    {
        foreach (string name in names)
        {
            await StartAsync(name);
        }
    }

    /// <summary>Forms a cluster of three voters whose sum is 3, and returns the leader.</summary>
    public async Task<ServerHost> FormAsync()
    {
        Assert.True(Init("s1"));
        await StartAllAsync(Three);
        await TestBed.AddAsync(await StabilizeAsync(Three), 3);
        return await StabilizeAsync(Three);
    }

    public Task<ServerHost> StabilizeAsync(params string[] names) => names.Select(name => this[name]).StabilizeAsync();

    public Task StopAsync(params string[] names) => Task.WhenAll(names.Select(name => this[name].StopAsync())).DefaultTimeout();

    /// <summary>Repeats <c>raftsim status</c>, with a token that has only operator:read, until it says all of this.</summary>
    public async Task WaitForStatusAsync(string name, int exit, params string[] parts)
    {
        await using WebApplication api = await TestWeb.ServeAsync(this[name], static builder =>
            builder.Services.Configure<OperatorApiOptions>(static options =>
            {
                options.Access.Enabled = true;
                options.Access.Policies["read"] = """operator { policy = "read" }""";
                options.Access.Tokens.Add(new() { Secret = ReadToken, Policies = { "read" } });
            }));
        await Wait.UntilAsync(
            () => InProcess.RunAsync(".", null, "status", "-address", api.Urls.Single(), "-token", ReadToken),
            run => run.Exit == exit && parts.All(part => Unwrap(run.Out).Contains(part, StringComparison.Ordinal)),
            $"exit code {exit} and: {string.Join(", ", parts)}");

        static string Unwrap(string text) => string.Join(' ', text.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries));
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync([.. _hosts.Keys]);
        _directory.Dispose();
    }
}
