using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftSim.Grpc;
using RaftSim.Http;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Grpc;

/// <summary>Tests watches and waiting for an index from another process.</summary>
public sealed class RemoteWatchTests
{
    [Fact]
    public async Task A_remote_reader_gets_what_a_local_one_gets()
    {
        await using ServerHost host = TestBed.Single(new EventMachine());
        await host.StartAsync().DefaultTimeout();
        await using GrpcPort port = await GrpcPort.StartAsync(host);
        RaftClient raft = new(port.Remote);
        await using ClientSession session = await raft.OpenSessionAsync().DefaultTimeout();
        LogIndex first = (await session.ApplyWithIndexAsync(EventMachine.PublishCommand(events: 2))).Index;
        Task<string[]> events = ReadAsync(raft, first.Previous, 2);
        Task later = raft.WaitForIndexAsync(first + 1_000);
        await raft.WaitForIndexAsync(first).DefaultTimeout();

        LogIndex second = (await session.ApplyWithIndexAsync(EventMachine.PublishCommand())).Index;
        Assert.Equal([$"{first}: 0 1", $"{second}: 0"], await events);
        await session.ApplyAsync(EventMachine.PublishCommand(events: 65_537));
        Assert.Equal(RaftRequestError.EventsLost, (await FailureOfAsync(ReadAsync(raft, second, 1))).Error);

        Assert.False(later.IsCompleted);
        for (int batch = 0; batch < 10; batch++)
        {
            await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => raft.ApplyAsync(EventMachine.PublishCommand(events: 0))));
        }

        await later.DefaultTimeout();
    }

    [Theory]
    [InlineData("", false)]
    [InlineData(GrpcPort.Reader, true)]
    public async Task Waiting_needs_the_right_to_read(string token, bool mayRead)
    {
        await using ServerHost host = TestBed.Single(new EventMachine());
        await host.StartAsync().DefaultTimeout();
        LogIndex index = (await new RaftClient(host).ApplyWithIndexAsync(EventMachine.PublishCommand())).Index;
        await using GrpcPort port = await GrpcPort.StartAsync(host, GrpcPort.RequireTokens);
        await using RemoteServer remote = new(port.Url) { Token = token };
        RaftClient raft = new(remote);
        foreach (Task call in (Task[])[ReadAsync(raft, index.Previous, 1), raft.WaitForIndexAsync(index)])
        {
            Exception? failure = await Record.ExceptionAsync(() => call.DefaultTimeout());
            Assert.Equal(mayRead ? null : "Permission denied", failure?.Message);
        }
    }

    [Fact]
    public async Task Many_readers_delay_no_write()
    {
        HoldingOperator server = new();
        await using WebApplication app = StateMachineWebHost.Create(server, "127.0.0.1:0", builder =>
        {
            ApiServer.AllowAnonymous(builder);
            builder.WebHost.ConfigureKestrel(kestrel => kestrel.Limits.Http2.MaxStreamsPerConnection = 100);
        });
        await app.StartAsync();
        await using RemoteServer remote = new(app.Urls.Single());
        using CancellationTokenSource stop = new();
        RaftClient raft = new(remote);
        List<Task> readers = [];
        for (int i = 0; i < 101; i++)
        {
            readers.Add(raft.WaitForIndexAsync(new(9), stop.Token));
            await server.NextAsync();
        }

        Task write = raft.ApplyAsync(new byte[1]);
        (await server.NextAsync()).SetResult(new CommandReply(new(1), default));
        await write.DefaultTimeout();
        await stop.CancelAsync();
        foreach (Task reader in NonEmpty(readers))
        {
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reader.DefaultTimeout());
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_reader_ends_with_its_port_or_its_client(bool portStops)
    {
        HoldingOperator server = new();
        await using WebApplication app = StateMachineWebHost.Create(server, "127.0.0.1:0", builder =>
        {
            ApiServer.AllowAnonymous(builder);
            builder.Services.Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromHours(1));
        });
        await app.StartAsync();
        using GrpcChannel channel = GrpcChannel.ForAddress(app.Urls.Single());
        await using RemoteServer remote = new(channel);
        Task reader = ReadAsync(new(remote), new(1), 1);
        await server.NextAsync();
        await (portStops ? app.StopAsync() : remote.DisposeAsync().AsTask()).DefaultTimeout();
        Assert.Equal(RaftRequestError.Unavailable, (await FailureOfAsync(reader)).Error);
    }

    [Fact]
    public async Task The_404_of_a_proxy_is_transient()
    {
        await using WebApplication app =
            BareWebHost.CreateBuilder(new FakeOperator(), "127.0.0.1:0", HttpProtocols.Http2).Build();
        await app.StartAsync();
        await using RemoteServer remote = new(app.Urls.Single());
        RaftRequestException failure = await FailureOfAsync(ReadAsync(new(remote), new(1), 1));
        Assert.Equal(RaftRequestError.Unavailable, failure.Error);
        Assert.Contains("404", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_reply_fits_the_limit_of_its_client()
    {
        await using ServerHost host = TestBed.Single(new EventMachine());
        await host.StartAsync().DefaultTimeout();
        await using GrpcPort port = await GrpcPort.StartAsync(host);
        using GrpcChannel channel = GrpcChannel.ForAddress(port.Url);
        RaftSim.Grpc.Protocol.Watches.WatchesClient generated = new(channel);
        RaftClient raft = new(port.Remote);
        List<ulong> indexes = [];
        foreach (int events in (int[])[1, 8, 9])
        {
            indexes.Add((await raft.ApplyWithIndexAsync(EventMachine.PublishCommand(events, bytes: 500_000))).Index.Value);
        }

        Assert.Equal((indexes[0], 1, false), await WatchAsync(indexes[0] - 1));
        Assert.Equal((indexes[1], 1, false), await WatchAsync(indexes[0]));
        Assert.Equal((indexes[2], 0, true), await WatchAsync(indexes[1]));
        Assert.Equal([$"{new LogIndex(indexes[2])}: 0 1 2 3 4 5 6 7 8"], await ReadAsync(raft, new(indexes[1]), 1));

        async Task<(ulong Through, int Batches, bool IsLost)> WatchAsync(ulong after)
        {
            RaftSim.Grpc.Protocol.WatchReply reply = await generated.WatchAsync(new() { After = after });
            return (reply.Through, reply.Batches.Count, reply.Lost);
        }
    }

    private static Task<string[]> ReadAsync(RaftClient raft, LogIndex after, int count) =>
        raft.WatchAsync(after).Take(count).Select(EventMachine.Text).ToArrayAsync().AsTask().DefaultTimeout();

    private static Task<RaftRequestException> FailureOfAsync(Task reader) =>
        Assert.ThrowsAsync<RaftRequestException>(() => reader);
}
