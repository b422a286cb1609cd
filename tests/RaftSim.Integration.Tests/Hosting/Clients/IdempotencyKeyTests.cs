using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Serialization;
using Google.Protobuf;
using Grpc.Core;
using RaftSim.Integration.Tests.Grpc;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests commands with idempotency keys on real servers.</summary>
public sealed partial class IdempotencyKeyTests
{
    private static readonly IdempotencyKey _key = new("alice\n1");

    [Theory]
    [InlineData(Engines.Builtin, false)]
    [InlineData(Engines.Builtin, true)]
    [InlineData(Engines.DotNext, false)]
    [InlineData(Engines.DotNext, true)]
    public async Task Keys_belong_to_the_state(string engine, bool isOnDisk)
    {
        using TempDirectory directory = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            directory: directory.Path,
            stateMachine: _ => isOnDisk ? new FileSum() : new SumMachine(),
            configure: static options =>
            {
                TestBed.KeepDeadServers(options);
                options.SnapshotEntries = 4;
                options.TrailingEntries = 0;
            },
            engine: engine);
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        LocalServer follower = cluster.Servers.First(server => server != leader);
        (long Sum, LogIndex Index) first = await AddAsync(follower, 5, _key);
        await using MemoryStream archive = new();
        await new RaftClient(follower).SaveAsync(archive).DefaultTimeout();
        await AddAsync(follower, 100, new("undone"));

        await leader.KillAsync().DefaultTimeout();
        Assert.Equal(first, await AddAsync(follower, 5, _key));

        await TestBed.AddAsync(follower, times: 10);
        await Task.WhenAll(cluster.Servers.Select(static server => server.StopAsync())).DefaultTimeout();
        await Task.WhenAll(cluster.Servers.Select(static server => server.StartAsync())).DefaultTimeout();
        foreach (LocalServer server in cluster.Servers.Append(await cluster.AddServerAsync().DefaultTimeout()))
        {
            Assert.Equal(first, await AddAsync(server, 5, _key));
            Assert.Equal(115, await TestBed.SumAsync(server));
        }

        await new RaftClient(follower).RestoreAsync(archive).DefaultTimeout();
        await follower.KillAsync().DefaultTimeout();
        await follower.StartAsync().DefaultTimeout();
        Assert.Equal(first, await AddAsync(follower, 5, _key));
        Assert.Equal(105, (await AddAsync(follower, 100, new("undone"))).Sum);
    }

    // The call retries across the stop of its server. A build that accepts the command does not apply its repeat either.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task The_repeat_of_a_skipped_command_gets_the_stored_failure(string engine)
    {
        using TempDirectory directory = new();
        long? fatal = 13;
        await using LocalCluster cluster = await TestBed.StartAsync(
            servers: 1, directory: directory.Path, stateMachine: _ => new SumMachine(fatal), engine: engine);
        LocalServer server = await cluster.WaitForLeaderAsync().DefaultTimeout();

        Task call = AddAsync(server, 13, _key);
        await Wait.UntilAsync(async () =>
        {
            if (server is { IsRunning: false, Failure: { } failure })
            {
                server.SkipCommands = failure.Message.Split("SkipCommands=")[1];
                await server.StartAsync();
            }

            return call.IsCompleted;
        });
        RaftRequestException first = await Assert.ThrowsAsync<RaftRequestException>(() => call);
        fatal = null;
        await server.StopAsync().DefaultTimeout();
        await server.StartAsync().DefaultTimeout();
        RaftRequestException repeat = await Assert.ThrowsAsync<RaftRequestException>(() => AddAsync(server, 13, _key));

        Assert.Equal((RaftRequestError.Refused, first.Message), (repeat.Error, repeat.Message));
        Assert.Equal(0, await TestBed.SumAsync(server));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Each_error_has_its_own_kind_and_status(bool isRemote)
    {
        await using ServerHost host =
            await TestBed.StartSingleAsync(new EchoMachine(), static options => options.IdempotencyKeysMax = 2);
        await using GrpcPort port = await GrpcPort.StartAsync(host);
        RaftClient client = new(isRemote ? port.Remote : host);
        byte[] kept = new byte[Limits.IdempotencyResultBytesMax];
        byte[] large = new byte[kept.Length + 1];
        await client.ApplyAsync(kept, new IdempotencyKey("kept")).DefaultTimeout();
        Assert.Equal(large, (await client.ApplyAsync(large, new IdempotencyKey("large")).DefaultTimeout()).ToArray());

        Assert.Equal(kept, (await client.ApplyAsync(kept, new IdempotencyKey("kept")).DefaultTimeout()).ToArray());
        await RequireAsync(large, "kept", RaftRequestError.KeyReused, 422, StatusCode.AlreadyExists);
        await RequireAsync(large, "large", RaftRequestError.AlreadyApplied, 208, StatusCode.OutOfRange);
        await RequireAsync(kept, "third", RaftRequestError.Busy, 503, StatusCode.ResourceExhausted);
        await RequireAsync(kept, "", RaftRequestError.Refused, 400, StatusCode.FailedPrecondition);

        async Task RequireAsync(byte[] command, string key, RaftRequestError error, int http, StatusCode grpc)
        {
            RaftRequestException failure =
                await Assert.ThrowsAsync<RaftRequestException>(() => client.ApplyAsync(command, new IdempotencyKey(key)));
            RpcException call = await Assert.ThrowsAsync<RpcException>(
                () => port.Client.ApplyWithKeyAsync(new() { Command = ByteString.CopyFrom(command), Key = key }).ResponseAsync);
            Assert.Equal((error, http, grpc), (failure.Error, failure.HttpStatus, call.StatusCode));
        }
    }

    [Fact]
    public async Task A_client_that_cannot_retry_reports_the_unknown_outcome()
    {
        using CancellationTokenSource stopping = new();
        FakeOperator server = new();
        server.Script = _ =>
        {
            if (server.Requests.Count < 2)
            {
                return new ErrorReply(ServerErrorKind.OutcomeUnknown, "lost");
            }

            stopping.Cancel();
            return new ErrorReply(ServerErrorKind.Busy, "full");
        };
        RaftClient client = new(server) { Stopping = stopping.Token };

        RaftRequestException failure = await Assert.ThrowsAsync<RaftRequestException>(() => client.ApplyAsync(new byte[1], _key));

        Assert.Equal((RaftRequestError.OutcomeUnknown, false), (failure.Error, failure.IsTransient));
        Assert.Equal([_key, _key], server.Requests.Select(static request => ((ProposeRequest)request).Key));
    }

    // A literal default is a cancellation token, as it was before there were keys.
    [Fact]
    public async Task A_typed_command_is_repeated_only_with_its_key()
    {
        await using ServerHost host = await TestBed.StartSingleAsync(new Cashbook());
        IRaftClient<Cashbook> book = new RaftClient(host).For(new Cashbook());

        (Receipt first, LogIndex index) = await book.ApplyWithIndexAsync(new Credit(5), _key);
        await book.ApplyAsync(new Credit(5), key: null);
        await book.ApplyAsync(new Credit(5), default);
        await book.Untyped.ApplyAsync<Booking, Receipt>(new Credit(5), book.Serializer, default);
        await book.Untyped.ApplyAsync(book.Serializer.ToBytes<Booking>(new Credit(5)), default);

        Assert.Equal((new Receipt(5, index.Value), first), (first, await book.ApplyAsync(new Credit(5), _key)));
        Assert.Equal(25, await book.QueryAsync("balance"));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Only_the_order_of_a_list_makes_another_typed_command(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(stateMachine: static _ => new Shop(), engine: engine);
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        LocalServer follower = cluster.Servers.First(server => server != leader);
        Assert.Equal(RaftRequestError.Refused, await ErrorAsync("{"));
        LogIndex first = (await SendAsync(leader, """{"Tags":["a","b"],"Sizes":{"x":[1,2],"y":[]},"Steps":[1,2]}""")).Index;

        CommandReply repeat = await SendAsync(follower, """{"Steps":[1,2],"Sizes":{"y":[],"x":[2,1]},"Tags":["b","a"]}""");

        Assert.Equal(first, repeat.Index);
        Assert.Equal(
            RaftRequestError.KeyReused, await ErrorAsync("""{"Tags":["a","b"],"Sizes":{"x":[1,2],"y":[]},"Steps":[2,1]}"""));
        Assert.Equal(
            RaftRequestError.KeyReused, await ErrorAsync("""{"Tags":["a","b"],"Sizes":{"x":[1],"y":[2]},"Steps":[1,2]}"""));
        Assert.Equal(RaftRequestError.KeyReused, await ErrorAsync("{"));

        static Task<CommandReply> SendAsync(IOperator server, string json) =>
            new RaftClient(server).ApplyWithIndexAsync(Encoding.UTF8.GetBytes(json), _key).DefaultTimeout();

        async Task<RaftRequestError> ErrorAsync(string json) =>
            (await Assert.ThrowsAsync<RaftRequestException>(() => SendAsync(follower, json))).Error;
    }

    [Fact]
    public async Task A_job_stops_its_retries_with_its_server()
    {
        await using ServerHost host = await TestBed.StartSingleAsync(new EchoMachine());
        TaskCompletionSource<RaftClient> started = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task job = host.RunLeaderJobAsync((tenure, _) => Task.FromResult(started.TrySetResult(tenure.Raft)));
        RaftClient client = await started.Task.DefaultTimeout();
        Assert.False(client.Stopping.IsCancellationRequested);

        await host.StopAsync().DefaultTimeout();
        await job.DefaultTimeout();

        Assert.True(client.Stopping.IsCancellationRequested);
    }

    // Like an application, this repeats a call that has had no effect.
    private static async Task<(long Sum, LogIndex Index)> AddAsync(IOperator server, long number, IdempotencyKey key)
    {
        CommandReply? reply = await Wait.UntilAsync(TryAsync, static reply => reply is not null);
        return (SumMachine.SumOf(reply!), reply!.Index);

        async Task<CommandReply?> TryAsync()
        {
            try
            {
                return await new RaftClient(server).ApplyWithIndexAsync(SumMachine.Add(number).Payload, key);
            }
            catch (RaftRequestException failure) when (failure.IsTransient)
            {
                return null;
            }
        }
    }

    private sealed record Order(
        ImmutableHashSet<string> Tags, ImmutableDictionary<string, ImmutableHashSet<int>> Sizes, ImmutableList<int> Steps);

    [JsonSerializable(typeof(Order))]
    private sealed partial class KeyedShopJson : JsonSerializerContext;

    private sealed class Shop() : TypedStateMachine<int, Order, int, int, int>(KeyedShopJson.Default, 0)
    {
        protected override int Apply(Order command, in AppliedEntry entry) => ++State;
    }

    private sealed class EchoMachine : IStateMachine
    {
        public void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => result.Write(entry.Payload.Span);
    }
}
