using System.Collections.Concurrent;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Loses the first copy of every forwarded request, and of every reply.</summary>
public sealed class LostForwardingTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_lost_message_only_delays_a_write(string engine)
    {
        LoopbackHub hub = new() { EncodesMessages = true };
        ConcurrentDictionary<(ServerMessageKind, CommandId), bool> lost = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: static _ => new SumMachine(), configure: options =>
            {
                TestBed.KeepDeadServers(options);
                options.Address = new($"{options.Name}:1");
                options.Transport = received => hub.Connect(options.Address, envelope =>
                {
                    CommandId? id = (envelope.Message.Body as ForwardedRequest)?.Command
                        ?? (envelope.Message.Body as ForwardedReply)?.Command;
                    if (id is null || !lost.TryAdd((envelope.Message.Kind, id.Value), true))
                    {
                        received(envelope);
                    }
                });
            }, engine: engine);

        // Any server may lead with DotNext, so this takes the first attempt during which the leader has stayed.
        ServerReply[] replies = await Wait.ForAsync(async () =>
        {
            (LocalServer leader, LocalServer[] followers) = await cluster.StabilizeAsync();
            Term term = leader.Status.Term;
            ServerReply before = await leader.RequestAsync(SumMachine.Add(0));
            ServerReply[] forwarded = await Task.WhenAll(
                followers[0].RequestAsync(SumMachine.Add(1)),
                followers[0].RequestAsync(new RemoveServerRequest("unknown", null)));
            ServerReply[] attempt = [before, .. forwarded, await leader.RequestAsync(SumMachine.Add(0))];
            return leader.Status.Term == term && leader.Status.Leader == leader.Status.Id ? attempt : null;
        });

        Assert.Equal(SumMachine.SumOf(replies[0]) + 1, SumMachine.SumOf(replies[1]));
        Assert.Equal(ServerErrorKind.NotFound, Assert.IsType<ErrorReply>(replies[2]).Kind);
        Assert.Equal(SumMachine.SumOf(replies[1]), SumMachine.SumOf(replies[3]));
    }
}
