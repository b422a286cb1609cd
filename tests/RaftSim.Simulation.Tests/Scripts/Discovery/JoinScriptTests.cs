using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Puts obstacles in the way of a server that joins the cluster of server 0. Answers and events must name each obstacle, and the
/// server must be admitted when it is gone (docs/internals/decisions/0009-joining-by-request.md).
/// </summary>
public sealed class JoinScriptTests : FormedClusterTests
{
    private const int Joiner = 3;
    private const int Outsider = 4;
    private const int NameLengthMax = 256;

    private Duration Hold => World.At(Leader).Options.RpcHoldTimeout;

    // The reply has a cause for each address. The server goes on asking after the reply.
    [Theory]
    [Seeds]
    public void A_server_asks_at_several_addresses_but_cannot_reach_the_leader(ulong seed)
    {
        Form(seed);
        StartWaiting(Joiner);
        StartWaiting(Outsider);
        ServerAddress dead = World.Parts.Addresses.NewAddress();
        ServerAddress own = World.AddressOf(Joiner), member = World.AddressOf(Follower);
        JoinReply alone = Cluster.Ask<JoinReply>(Joiner, new JoinRequest([own]));
        Assert.True(alone == new JoinReply(0, $"{own} is s{Joiner} itself", ""), $"the answer is {alone}");
        World.Network.Block(Joiner, Leader);
        SimRequest request = World.Request(Joiner, new JoinRequest([member, dead, own, member, World.AddressOf(Outsider)]));
        Cluster.Forbid(() => request.Reply is not null, Hold - Soon, "a join gives up too soon");
        RequireReply(request, 1, $"{dead} did not respond", $"{member} has responded, and admission is in progress",
            $"{own} is s{Joiner} itself", $"s{Outsider} at {World.AddressOf(Outsider)} does not belong to a cluster yet");
        World.Network.Heal();
        AwaitAdmission(Leader, Cluster.Interval);
        Assert.True(Cluster.IsEmpty(Outsider), "a server that was only asked has joined");
    }

    // The server tries every DNS record. The name resolves to the server itself, to one without a cluster, to one of another
    // region, and at last to a member.
    [Theory]
    [Seeds]
    public void A_server_joins_through_a_name_with_several_dns_records(ulong seed)
    {
        Form(seed);
        Cluster.Expect(ReasonCode.OtherRegion);
        StartWaiting(Joiner);
        StartWaiting(Outsider);
        ServerAddress name = new("servers:4647");
        Queue<Action> records = new(
        [
            () => World.Network.Move(Outsider, name, name),
            () => Cluster.Start(Outsider, [Outsider], static options => options with { WaitToJoin = true, Region = "elsewhere" }),
            () => World.Network.Move(Follower, name, name),
        ]);
        World.Network.Move(Joiner, name, name);
        World.Network.HasMoreDnsRecords = true;
        SimRequest request = World.Request(Joiner, new JoinRequest([name]));
        while (records.TryDequeue(out Action? next))
        {
            Cluster.Await(() => Cluster.Rerouted.Contains((Joiner, name)), Cluster.Interval + Soon, "no other record is tried");
            World.RunFor(Soon);
            Cluster.Rerouted.Clear();
            next();
        }

        AwaitAdmission(Leader, Cluster.Interval);
        RequireReply(request, 1);
    }

    // The server learns the cause, and is admitted after an election.
    [Theory]
    [Seeds]
    public void A_server_asks_a_cluster_without_a_leader(ulong seed)
    {
        Form(seed);
        Cluster.Expect(ReasonCode.Unavailable);
        Array.ForEach([Leader, 3 - Follower], World.Kill);
        Cluster.Await(() => World.Status(Follower).Leader.IsNone, Cluster.FailureTimeout, "a follower keeps a dead leader");
        StartJoining(Follower);
        Cluster.AwaitReport(Joiner, Refusal(EventAction.JoinCluster, ReasonCode.Unavailable),
            $"s{Follower} at {World.AddressOf(Follower)} has no known leader", Cluster.FailureTimeout + Cluster.Interval + Soon);
        Assert.True(Cluster.Rerouted.Count == 0, "the server gives up the only record of a member");
        World.Restart(Leader);
        Cluster.Await(() => Cluster.IsMember(Joiner, Leader) || Cluster.IsMember(Joiner, Follower), Cluster.FailureTimeout * 4,
            "the server is not admitted");
    }

    [Theory]
    [Seeds]
    public void A_server_of_another_protocol_or_with_a_bad_name_asks_to_join(ulong seed)
    {
        Form(seed);
        Array.ForEach([ReasonCode.OtherProtocol, ReasonCode.None, ReasonCode.Rejected], Cluster.Expect);
        StartWaiting(Joiner);
        Cluster.AlterAnnouncements((from, to, said) =>
            from == Joiner || to == World.AddressOf(Joiner) ? said with { RaftProtocol = 2 } : said);
        RequireReply(World.Request(Joiner, new JoinRequest([World.AddressOf(Leader)])), 0, "uses Raft protocol version 2");
        Cluster.AwaitRefusal(Leader, EventAction.AddServer, ReasonCode.OtherProtocol, Soon);

        // A follower passes the server on to the leader, whose reason must be in the reply.
        Cluster.AlterAnnouncements(static (from, _, said) => from == Joiner ? said with { Name = "" } : said);
        RequireReply(World.Request(Joiner, new JoinRequest([World.AddressOf(Follower)])), 0, "must have 1 to 256 characters");
        World.Network.Rewrite = null;
        string name = new('n', NameLengthMax);
        StartJoining(Leader, name + "n");
        Cluster.AwaitReport(Leader, Refusal(EventAction.AddServer, ReasonCode.None), name, Soon);
        World.Kill(Joiner);
        World.RunFor(Soon);
        StartJoining(Leader, name);
        AwaitAdmission(Leader, default);
    }

    [Theory]
    [Seeds]
    public void A_leader_admits_a_server_without_knowing_the_release_of_a_member(ulong seed)
    {
        Form(seed);
        int leader = 3 - Follower;
        World.Network.Rule = (from, _, sent) =>
            from == Follower && sent.Message.Kind == ServerMessageKind.Announcement ? Verdict.Drop : Verdict.Keep;
        World.RunFor(Soon);
        Cluster.Start(leader, [0, 1, 2]);
        Cluster.Transfer(Leader, leader);
        StartJoining(leader);
        AwaitAdmission(leader, Cluster.Interval);
    }

    private static EventCode Refusal(EventAction action, ReasonCode reason) => new(action, EventPhase.Refused, reason);

    private void StartWaiting(int server) =>
        Cluster.Start(server, [server], static options => options with { WaitToJoin = true });

    private void StartJoining(int contact, string? name = null) => Cluster.Start(
        Joiner, [Joiner], options => options with { Name = name ?? options.Name, Join = [World.AddressOf(contact)] });

    private void AwaitAdmission(int leader, Duration after) =>
        Cluster.Await(() => Cluster.IsMember(Joiner, leader), after + Soon, "the server is not admitted");

    private void RequireReply(SimRequest request, int joined, params string[] problems)
    {
        JoinReply reply = (JoinReply)Cluster.ReplyTo(request, Hold + Soon);
        string[] said = (joined == 0 ? reply.Error : reply.Warning).Split("; ", StringSplitOptions.RemoveEmptyEntries);
        Assert.True(reply.Joined == joined && said.Length == problems.Length
            && problems.All(problem => said.Any(one => one.Contains(problem, StringComparison.Ordinal))),
            $"the answer is {reply}");
    }
}
