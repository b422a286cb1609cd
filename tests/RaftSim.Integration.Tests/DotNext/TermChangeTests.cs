using System.Collections.Concurrent;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Faults;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests that nothing of one term disturbs a later one.</summary>
public sealed class TermChangeTests
{
    private static readonly QueryRequest _read = new(new byte[] { 1 });

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_leader_that_was_deposed_during_reads_answers_reads_when_it_leads_again(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            hub: new LoopbackHub(), stateMachine: _ => new SumMachine(), engine: engine);
        (LocalServer first, _) = await cluster.StabilizeAsync();
        Assert.IsType<CommandReply>(await first.RequestAsync(SumMachine.Add(7)).DefaultTimeout());

        first.CutOff();
        List<Task<ServerReply>> reads = [];
        await Wait.ForAsync(() =>
        {
            reads.Add(first.RequestAsync(_read));
            return Task.FromResult(cluster.Leader);
        });
        first.Reconnect();
        await Task.WhenAll(reads).DefaultTimeout();
        await TestBed.LeadAsync(cluster, first);

        Assert.Equal(7, SumMachine.SumOf(await first.RequestAsync(_read).DefaultTimeout()));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Writes_that_wait_for_an_election_are_answered(string engine)
    {
        NumberedNetwork network = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: _ => new SumMachine(),
            configure: options =>
            {
                network.Attach(options);
                options.RpcHoldTimeout = options.RequestTimeout = Duration.Seconds(30);
            },
            engine: engine);
        (LocalServer first, LocalServer[] others) = await cluster.StabilizeAsync();

        // The new leader hears late that its first entry is stored.
        for (int link = 0; link < 9; link++)
        {
            network[link / 3, link % 3].Latency = TimeSpan.FromMilliseconds(60);
        }

        await first.KillAsync().DefaultTimeout();
        await Wait.UntilAsync(() => others.Any(server => server.Status.Leader != first.Status.Id));

        ServerReply[] replies =
            await Task.WhenAll(others.Select(server => server.RequestAsync(SumMachine.Add(1)))).DefaultTimeout();
        AssertEach(replies, reply => Assert.IsType<CommandReply>(reply));
    }

    [Fact]
    public async Task Two_voters_elect_a_leader_although_one_has_the_longer_log_and_the_other_a_much_higher_term()
    {
        ConcurrentDictionary<string, DotNextNode> nodes = [];
        await using LocalCluster cluster = await TestBed.StartAsync(3, null, new(), static _ => new SumMachine(), options =>
        {
            TestBed.KeepDeadServers(options);
            options.Engine = new DotNextEngine { NodeOpened = node => nodes[options.Name] = node };
        });
        (LocalServer first, LocalServer[] others) = await cluster.StabilizeAsync();
        (LocalServer behind, LocalServer ahead) = (others[0], others[1]);
        behind.CutOff();
        await TestBed.AddAsync(ahead, times: 2);
        await first.KillAsync().DefaultTimeout();

        // As if it had voted for the first server in the next terms, without receiving an entry.
        Assert.True(await nodes[behind.Name].ObserveTermAsync(nodes[ahead.Name].Term + 3).DefaultTimeout());
        behind.Reconnect();

        await TestBed.AddAsync(behind, times: 1);
        ServerReply sum = await Wait.UntilAsync(() => behind.RequestAsync(_read), static reply => reply is not ErrorReply);
        Assert.Equal(3, SumMachine.SumOf(sum));
    }

    // A server that believes in a leader advertises no members.
    [Fact]
    public async Task A_node_that_enters_standby_does_not_keep_a_silent_leader()
    {
        await using SteppedCluster cluster = await SteppedCluster.StartAsync(2);
        DotNextNode follower = cluster[2].Node;
        Assert.True(follower.HasLeader);
        await cluster.DeposeAsync();

        // A last request may still arrive, after which DotNext would wait for its election timeout.
        await Wait.UntilAsync(async () =>
        {
            await follower.SetStandByAsync(false);
            await follower.SetStandByAsync(true);
            return !follower.HasLeader;
        });
    }

    [Fact]
    public async Task A_late_standby_request_does_not_depose_a_later_leader()
    {
        NumberedNetwork network = new();
        ITransport?[] transports = new ITransport?[3];
        TaskCompletionSource<(int From, Envelope Envelope)> standBy = new(TaskCreationOptions.RunContinuationsAsynchronously);
        network.Sent = (from, envelope) =>
        {
            if (envelope.Message is { Kind: ServerMessageKind.Raft, Raft.Kind: RaftMessageKind.StandBy })
            {
                standBy.TrySetResult((from, envelope));
            }
        };
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: _ => new SumMachine(),
            configure: options =>
            {
                network.Attach(options);
                Func<Action<Envelope>, ITransport> connect = options.Transport!;
                options.Transport = received => transports[options.Name[1] - '1'] = connect(received);
            },
            engine: Engines.DotNext);
        (LocalServer first, LocalServer[] others) = await cluster.StabilizeAsync();
        await Wait.ForAsync(async () =>
            await others[0].RequestAsync(new TransferLeadershipRequest(null, null)) is not null && standBy.Task.IsCompleted
                ? standBy
                : null);
        (int sender, Envelope late) = await standBy.Task;
        LocalServer last = cluster.Servers.Single(server => server.Address == late.ToAddress);

        // A leader that obeyed the copy would never keep its term through this.
        await Wait.ForAsync(async () =>
        {
            await TestBed.LeadAsync(cluster, last);
            Term term = last.Status.Term;
            transports[sender]!.TrySend(late);
            await TestBed.AddAsync(first, times: 10);
            return (cluster.Leader, last.Status.Term) == (last, term) ? last : null;
        });
    }
}
