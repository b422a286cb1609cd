using System.Diagnostics;
using System.Threading.Channels;
using Medallion.Threading;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Primitives;
using RaftSim.Client;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Client;

/// <summary>
/// Tests the client with three real processes: of each engine, or of the real Nomad if <c>tests/compat/Nomad/run</c> has
/// started them.
/// </summary>
[TestGroup(TestGroup.Bursty)]
[Slow]
public sealed class LiveClientTests
{
    // HTTP_ADDRESS=RAFT_ADDRESS=PROCESS_ID for each server.
    private static readonly string? _nomad = Environment.GetEnvironmentVariable("TESTED_NOMAD");
    private static readonly LockOptions _lasting = new() { Ttl = TimeSpan.FromHours(1) };

    public static TheoryData<string> Products => _nomad is null ? new Engines() : new TheoryData<string>("nomad");

    [Theory]
    [MemberData(nameof(Products))]
    public async Task All_calls_work_and_outlast_the_leader(string product)
    {
        await using ProcessCluster own = new(product);
        await own.StartAsync(_nomad is null ? ProcessCluster.All : []);
        string[][] servers = _nomad is null
            ? [.. ProcessCluster.All.Select(one => new[] { own.UrlOf(one), own.AddressOf(one), $"{own[one].Id}" })]
            : [.. _nomad.Split(',').Select(static one => one.Split('='))];
        using ClusterClient client = Connect(servers);
        await Wait.UntilAsync(() => client.GetHealthAsync(), static health => health is { IsHealthy: true, FailureTolerance: 1 });

        await WithoutElectionAsync(_ => ChangeAutopilotAsync(client));
        await WithoutElectionAsync(prefix => WriteAsync(client, prefix));
        await CompeteAsync(client, "bare");
        await client.PutVariableAsync("filled", Items("kept"));
        await CompeteAsync(client, "filled");
        Assert.Equal(Items("kept"), (await client.GetVariableAsync("filled"))!.Items);
        await WriteAsHolderAsync(client);

        RaftPeer leader = Assert.Single((await client.GetRaftConfigurationAsync()).Servers, static one => one.IsLeader);
        await LoseFirstAsync([.. servers.OrderBy(server => server[1] != leader.Address)]);
        await Record.ExceptionAsync(() => client.RemovePeerAsync(leader.Id));
        Assert.DoesNotContain((await client.GetRaftConfigurationAsync()).Servers, one => one.Id == leader.Id);
    }

    private static Dictionary<string, string> Items(string value) => new() { ["Db__Host"] = value };

    private static ClusterClient Connect(string[][] servers) => new(new ClusterClientOptions
    {
        Address = string.Join(',', servers.Select(static one => one[0])),
        RetryTime = Wait.Timeout,
    });

    private static async Task RequireConflictAsync(Task write)
    {
        ClusterException refusal = await Assert.ThrowsAsync<ClusterException>(() => write);
        if (refusal.Kind is not ClusterErrorKind.Conflict)
        {
            throw refusal;
        }
    }

    // A leader that is lost during a check-and-set leaves its outcome unknown. The steps then begin again, with other paths.
    private static async Task WithoutElectionAsync(Func<string, Task> steps, int round = 0)
    {
        try
        {
            await steps($"round{round}/");
        }
        catch (ClusterException e) when (e.Kind is ClusterErrorKind.OutcomeUnknown && round < 3)
        {
            await WithoutElectionAsync(steps, round + 1);
        }
    }

    private static async Task ChangeAutopilotAsync(ClusterClient client)
    {
        AutopilotConfiguration wanted = await client.GetAutopilotAsync() with
        {
            CleanupDeadServers = false, MinQuorum = 2, LastContactThreshold = TimeSpan.FromSeconds(90.25),
        };

        Assert.True(await client.TrySetAutopilotAsync(wanted));
        Assert.False(await client.TrySetAutopilotAsync(wanted with { MinQuorum = 9 }));
        Assert.Equal(wanted, await client.GetAutopilotAsync() with { ModifyIndex = wanted.ModifyIndex });
        await client.SetAutopilotAsync(wanted with { MinQuorum = 1 });
        Assert.Equal(1UL, (await client.GetAutopilotAsync()).MinQuorum);
    }

    private static async Task WriteAsync(ClusterClient client, string prefix)
    {
        string[] paths = [.. Enumerable.Range(100, 110).Select(number => prefix + number)];
        Variable first = await client.PutVariableAsync(paths[0], Items("é\"<\n😀"), 0);
        Assert.Equal(Items("é\"<\n😀"), (await client.GetVariableAsync(paths[0]))!.Items);
        await RequireConflictAsync(client.PutVariableAsync(paths[0], Items("late"), 0));
        await RequireConflictAsync(client.DeleteVariableAsync(paths[0], first.ModifyIndex + 1));
        await client.DeleteVariableAsync(paths[0], first.ModifyIndex);
        Assert.Null(await client.GetVariableAsync(paths[0]));

        await Task.WhenAll(paths.Select(path => client.PutVariableAsync(path, Items("x"))));
        Assert.Equal(paths, await client.ListVariablesAsync(prefix).Select(static one => one.Path).ToArrayAsync());
    }

    private static async Task CompeteAsync(ClusterClient client, string path)
    {
        await using ServiceProvider services = new ServiceCollection()
            .AddClusterClient(options =>
            {
                options.Address = client.Servers.Options.Address;
                options.RetryTime = Wait.Timeout;
            })
            .BuildServiceProvider();
        IDistributedLock standard = services.GetRequiredService<IDistributedLockProvider>().CreateLock(path);
        int holders = 0;
        ulong fence = 0;
        await Task.WhenAll(Enumerable.Range(0, 6).Select(async _ =>
        {
            await using VariableLock held = await client.LockAsync(path, _lasting).DefaultTimeout();
            Assert.Equal(1, Interlocked.Increment(ref holders));
            Assert.True(held.FencingNumber > Interlocked.Exchange(ref fence, held.FencingNumber));
            await Assert.ThrowsAsync<TimeoutException>(async () => await standard.AcquireAsync(TimeSpan.Zero));
            Interlocked.Decrement(ref holders);
        }));
        await using IDistributedSynchronizationHandle? free = await standard.TryAcquireAsync();
        Assert.NotNull(free);
    }

    private static async Task WriteAsHolderAsync(ClusterClient client)
    {
        await using (VariableLock held = await client.LockAsync("owned", _lasting).DefaultTimeout())
        {
            await held.PutAsync(Items("holder"));
            await RequireConflictAsync(client.PutVariableAsync("owned", Items("other")));
            Assert.Equal("1h0m0s", (await client.Variables.GetAsync("owned", CancellationToken.None))!.Lock!.TTL);
        }

        Assert.Equal(Items("holder"), (await client.GetVariableAsync("owned"))!.Items);
    }

    private static async Task LoseFirstAsync(string[][] servers)
    {
        using ClusterClient client = Connect(servers);
        using ConfigurationManager settings = new();
        settings.AddVariable(client, "filled");
        Channel<string?> reloads = Channel.CreateUnbounded<string?>();
        using IDisposable listener =
            ChangeToken.OnChange(((IConfiguration)settings).GetReloadToken, () => reloads.Writer.TryWrite(settings["db:host"]));
        Task<Variable?> watched = client.WatchVariableAsync("filled").FirstAsync(static one => one is null).AsTask();
        VariableLock first = await client.LockAsync("job", new() { Ttl = TimeSpan.FromSeconds(40) }).DefaultTimeout();
        Task<VariableLock> standby = client.LockAsync("job", _lasting);
        Assert.Equal("kept", settings["db:host"]);

        ulong index = (await client.GetVariableAsync("filled"))!.ModifyIndex;
        using Process leader = Process.GetProcessById(int.Parse(servers[0][2], null));
        leader.Kill();

        // Only a write with an index is retried after a broken connection.
        index = (await client.PutVariableAsync("filled", Items("after"), index)).ModifyIndex;
        Assert.Equal("after", await reloads.Reader.ReadAsync().AsTask().DefaultTimeout());
        await client.DeleteVariableAsync("filled", index);
        Assert.Equal((null, null), (await reloads.Reader.ReadAsync().AsTask().DefaultTimeout(), await watched.DefaultTimeout()));

        // The time that is left grows only with a renewal.
        TimeSpan left = first.Claim.Remaining(1);
        await Wait.UntilAsync(() => left < (left = first.Claim.Remaining(1)) || !first.IsHeld);
        Assert.True(first.IsHeld && !standby.IsCompleted, first.LossReason);
        await first.DisposeAsync();
        await using VariableLock second = await standby.DefaultTimeout();
        Assert.True(second.FencingNumber > first.FencingNumber);
    }
}
