using System.Collections.ObjectModel;
using System.Text;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>The common steps of scripts. Each one requires that it succeeds.</summary>
internal static class Script
{
    /// <summary>Much longer than an election, a removal or a promotion takes in virtual time.</summary>
    public static readonly Duration Patience = Duration.Seconds(60);

    /// <summary>Runs the world until a condition holds, which must happen within <see cref="Patience"/>.</summary>
    public static void Await(this SimWorld world, Func<bool> condition, string what) =>
        Assert.True(world.RunUntil(condition, Patience), $"not within {Patience}: {what}; seed {world.Seed}");

    /// <summary>Waits for a leader that has committed an entry of its term, and returns its number.</summary>
    public static int AwaitLeader(this SimWorld world)
    {
        world.Await(() => world.Leader is int leader && world.Status(leader).HasCommittedThisTerm, "a leader that is ready");
        return world.Leader!.Value;
    }

    /// <summary>Waits for a leader other than one that is stopped, isolated or paused, and returns its number.</summary>
    public static int AwaitLeaderOtherThan(this SimWorld world, int old)
    {
        world.Await(
            () => world.Leader is int leader && leader != old && world.Status(leader).HasCommittedThisTerm,
            $"another leader than server {old}");
        return world.Leader!.Value;
    }

    /// <summary>Lets a leader store its own removal. No entry reaches another server until the network's rule is reset.</summary>
    public static void StoreOwnRemovalAlone(this SimWorld world, int leader)
    {
        ServerId id = world.Status(leader).Self;
        world.Network.Rule = (_, _, envelope) =>
            envelope.Message.Raft is { Kind: RaftMessageKind.Append } ? Verdict.Drop : Verdict.Keep;
        world.Request(leader, new RemoveServerRequest(id.Value, null));
        world.Await(
            () => !world.Status(leader).Configuration.TryFind(id, out _)
                && world.Status(leader).DurableIndex == world.Status(leader).LastIndex,
            "the removal on the leader's disk");
    }

    /// <summary>Returns a different server than the given one.</summary>
    public static int Next(this SimWorld world, int server) => (server + 1) % world.ServerCount;

    /// <summary>Sends a request to a server, and waits for the reply.</summary>
    /// <typeparam name="TReply">The expected type of the reply.</typeparam>
    public static TReply Ask<TReply>(this SimWorld world, int server, ServerRequest request)
        where TReply : ServerReply
    {
        SimRequest made = world.Request(server, request);
        world.Await(() => made.IsOver, $"an answer to {request}");
        return Assert.IsAssignableFrom<TReply>(made.Reply);
    }

    /// <summary>Asks a removed server to join through the leader, until it is a member.</summary>
    public static void Rejoin(this SimWorld world, int server)
    {
        SimRequest? join = null;
        world.Await(IsMember, $"the return of server {server}");

        bool IsMember()
        {
            if (world.SuffrageOf(server) is null && world.Leader is int leader && leader != server
                && join is not { IsOver: false })
            {
                join = world.Request(server, new JoinRequest([world.AddressOf(leader)]));
            }

            return world.SuffrageOf(server) is not null;
        }
    }

    /// <summary>Commits a command through a server, and returns its index.</summary>
    public static LogIndex Commit(this SimWorld world, int server, string command) =>
        world.Ask<CommandReply>(server, new ProposeRequest(Bytes(command))).Index;

    /// <summary>Proposes a command without waiting for the reply.</summary>
    public static SimRequest Begin(this SimWorld world, int server, string command) => world.Propose(server, Bytes(command));

    /// <summary>Returns the number of commands that the state machine of a server has applied.</summary>
    public static ulong Tally(this SimWorld world, int server) => ((TallyMachine)world.StateMachine(server)).Count;

    /// <summary>
    /// Waits until every running server has applied the given number of commands, and requires that they all have the
    /// same state.
    /// </summary>
    public static void AwaitTally(this SimWorld world, ulong count)
    {
        int[] up = [.. Enumerable.Range(0, world.ServerCount).Where(world.IsUp)];
        world.Await(() => up.All(server => world.Tally(server) >= count), $"{count} commands applied everywhere");
        AssertEach(up, server => Assert.Equal(count, world.Tally(server)));
        Assert.Single(up.Select(server => ((TallyMachine)world.StateMachine(server)).Hash).Distinct());
    }

    /// <summary>
    /// Returns the suffrage of a server in the leader's configuration, or <see langword="null"/> if it is not a member.
    /// </summary>
    public static Suffrage? SuffrageOf(this SimWorld world, int server) =>
        world.Leader is int leader
        && world.Status(leader).Configuration.TryFind(world.Status(server).Self, out ConfiguredServer member)
            ? member.Suffrage
            : null;

    /// <summary>Returns the number of servers in the leader's configuration, including non-voters.</summary>
    public static int Members(this SimWorld world) =>
        world.Leader is int leader ? world.Status(leader).Configuration.Servers.Length : 0;

    /// <summary>Returns the numbers of the servers that vote according to the leader's latest configuration.</summary>
    public static string Voters(this SimWorld world)
    {
        Configuration configuration = world.Leader is int leader ? world.Status(leader).Configuration : Configuration.Empty;
        return string.Join(' ', Enumerable.Range(0, world.ServerCount)
            .Where(server => configuration.IsVoter(world.Status(server).Self)));
    }

    /// <summary>Puts a server into a redundancy zone, and switches zones on.</summary>
    public static ServerOptions InZone(string zone, ServerOptions options) => options with
    {
        Meta = new ReadOnlyDictionary<string, string>(
            new SortedDictionary<string, string>(StringComparer.Ordinal) { [ServerTraits.ZoneTag] = zone }),
        InitialAutopilot = options.InitialAutopilot with { EnableRedundancyZones = true },
    };

    private static byte[] Bytes(string command) => Encoding.UTF8.GetBytes(command);
}
