using System.Collections.Concurrent;
using System.Diagnostics;
using RaftSim.Integration.Tests.Grpc;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests the activities of requests, as a trace shows them.</summary>
public sealed class TraceTests : IDisposable
{
    private const string OwnName = "traced";

    private readonly ConcurrentQueue<Activity> _ended = [];
    private readonly ActivityListener _listener;
    private readonly Activity _caller = new("caller");

    public TraceTests()
    {
        _listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == ServerHost.ActivitySourceName,

            // Other tests run at the same time.
            Sample = (ref ActivityCreationOptions<ActivityContext> options) =>
                options.TraceId == _caller.TraceId || options.Tags?.Contains(new("server", OwnName)) == true
                    ? ActivitySamplingResult.AllDataAndRecorded
                    : ActivitySamplingResult.None,
            ActivityStopped = _ended.Enqueue,
        };
        _caller.Start();
        ActivitySource.AddActivityListener(_listener);
    }

    public void Dispose()
    {
        _listener.Dispose();
        _caller.Dispose();
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_forwarded_command_is_one_trace(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(stateMachine: _ => new SumMachine(), engine: engine);
        using LeaderHistory elections = new(cluster);
        await cluster.StabilizeAsync();

        // Whichever server leads, the others forward their commands.
        foreach (LocalServer server in cluster.Servers)
        {
            await TestBed.ReplyAsync<CommandReply>(server, SumMachine.Add(1));
        }

        (Activity asked, Activity forwarded, Activity commit) = await ForwardedAsync();
        LocalServer leader = cluster.Servers.Single(server => server.Name.Equals(forwarded.GetTagItem("server")));
        Assert.Contains(leader.Status.Id, elections.Leaders);
        Assert.Equal((_caller.SpanId, leader.Name), (asked.ParentSpanId, commit.GetTagItem("server")));
        Assert.Contains(cluster.Servers, server => server != leader && server.Name.Equals(asked.GetTagItem("server")));
        Assert.Equal(asked.GetTagItem("raft.index"), commit.GetTagItem("raft.index"));
        Assert.InRange(commit.StartTimeUtc, forwarded.StartTimeUtc, forwarded.StartTimeUtc + forwarded.Duration);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_command_that_waits_for_the_election_has_a_commit(string engine)
    {
        await using ServerHost host = await TestBed.StartSingleAsync(new SumMachine(), options =>
        {
            options.Engine = Engines.Of(engine);
            options.FormationDelay = Duration.Milliseconds(200);
            options.RpcHoldTimeout = Duration.Seconds(3_600);
            TestBed.NoRequestTimeout(options);
        });

        CommandReply reply = Assert.IsType<CommandReply>(await host.RequestAsync(SumMachine.Add(1)).DefaultTimeout());

        Dictionary<string, Activity> all = await EndedAsync("raft Propose");
        Activity commit = Assert.Contains("raft commit", all);
        Assert.Equal(all["raft Propose"].SpanId, commit.ParentSpanId);
        Assert.Equal((long)reply.Index.Value, commit.GetTagItem("raft.index"));
    }

    [Fact]
    public async Task A_failed_query_over_gRPC_shows_its_reason()
    {
        await using ServerHost host = await TestBed.StartSingleAsync(new SumMachine());
        await using GrpcPort port = await GrpcPort.StartAsync(host);

        await Assert.ThrowsAsync<RaftRequestException>(
            () => new RaftClient(port.Remote).QueryAsync(default).DefaultTimeout());

        Activity asked = (await EndedAsync("raft Query"))["raft Query"];
        Assert.Equal(_caller.SpanId, asked.ParentSpanId);
        Assert.Equal((ActivityStatusCode.Error, "Refused"), (asked.Status, asked.GetTagItem("error.type")));
        Assert.Equal("the state machine failed the query: the query is empty", asked.StatusDescription);
    }

    // The live page, which reads the status all the time, leaves no traces, but a caller's own read does.
    [Fact]
    public async Task Status_is_read_without_a_trace_unless_a_caller_has_one()
    {
        await using ServerHost host = await TestBed.StartSingleAsync(new SumMachine(), options => options.Name = OwnName);
        Activity.Current = null;
        await host.RequestAsync(new GetAgentRequest()).DefaultTimeout();
        await host.RequestAsync(SumMachine.Add(1)).DefaultTimeout();
        Activity.Current = _caller;
        await host.RequestAsync(new GetAutopilotHealthRequest()).DefaultTimeout();

        Dictionary<string, Activity> all = await EndedAsync("raft GetAutopilotHealth");
        Assert.Equal(["raft GetAutopilotHealth", "raft Propose", "raft commit"], all.Keys.Order(StringComparer.Ordinal));
    }

    // Waits for three activities that are each the parent of the next. A follower that has applied a command answers before the
    // leader's answer arrives, so they end in any order.
    private async Task<(Activity Asked, Activity Forwarded, Activity Commit)> ForwardedAsync()
    {
        IEnumerable<(Activity, Activity, Activity)> chains =
            from asked in _ended
            join forwarded in _ended on asked.SpanId equals forwarded.ParentSpanId
            join commit in _ended on forwarded.SpanId equals commit.ParentSpanId
            where (asked.OperationName, forwarded.OperationName, commit.OperationName)
                is ("raft Propose", "raft Propose forwarded", "raft commit")
            select (asked, forwarded, commit);
        await Wait.UntilAsync(() => chains.Any());
        return chains.First();
    }

    // Waits for an activity, and returns all that have ended, by their names.
    private async Task<Dictionary<string, Activity>> EndedAsync(string name)
    {
        await Wait.UntilAsync(() => _ended.Any(activity => activity.OperationName == name));
        return _ended.DistinctBy(static activity => activity.OperationName)
            .ToDictionary(static activity => activity.OperationName, StringComparer.Ordinal);
    }
}
