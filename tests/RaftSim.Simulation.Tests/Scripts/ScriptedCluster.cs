using System.Text;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// The harness of all scripts: a world without faults, in which each step has one right outcome at one right time. With faults,
/// almost any outcome would be legal.
/// </summary>
/// <param name="random">Decides the variant of the script.</param>
/// <param name="answersWithin">The time for <see cref="Ask{TReply}"/>.</param>
internal abstract class ScriptedCluster(Prng random, Duration answersWithin) : IChecker
{
    private readonly PerServer<(int Incarnation, List<ServerEvent> Raised)> _events = new(_ => (0, []));

    public string Name => "script";

    public Prng Random => random;

    public SimWorld World { get; private set; } = null!;

    /// <summary>Returns a command that consists of a text.</summary>
    public static ProposeRequest Note(string text) => new(Encoding.UTF8.GetBytes(text));

    public virtual void Raised(int server, in ServerEvent raised) => EventsOf(server).Add(raised);

    public virtual void Sent(int server, in Envelope envelope) { }

    /// <summary>Returns the events of a server since it was last started.</summary>
    public List<ServerEvent> EventsOf(int server)
    {
        int incarnation = World.At(server).Incarnation;
        if (_events[server].Incarnation != incarnation)
        {
            _events[server] = (incarnation, []);
        }

        return _events[server].Raised;
    }

    public SimRequest Send(int server, ServerRequest request)
    {
        Assert.True(World.IsUp(server), $"server {server} has stopped: {EventsOf(server).LastOrDefault().Text}");
        return World.Request(server, request);
    }

    /// <summary>Returns the reply to a request, which must come within a time from now.</summary>
    /// <typeparam name="TReply">The type that the reply must have.</typeparam>
    public TReply ReplyTo<TReply>(SimRequest asked, Duration within)
        where TReply : ServerReply
    {
        if (!World.RunUntil(() => asked.IsOver, within) || asked.Reply is not TReply)
        {
            Assert.Fail($"server {asked.Server} owes a {typeof(TReply).Name} for {asked.Request}, but after "
                + $"{(World.Now - asked.AskedAt).Rounded()} the caller has {asked.Reply?.ToString() ?? "nothing"}");
        }

        return (TReply)asked.Reply!;
    }

    /// <summary>Returns the reply to a new request, which must come at once.</summary>
    /// <typeparam name="TReply">The type that the reply must have.</typeparam>
    public TReply Ask<TReply>(int server, ServerRequest request)
        where TReply : ServerReply => ReplyTo<TReply>(Send(server, request), answersWithin);

    /// <summary>Runs the world until something is true, which must be in time.</summary>
    public void Await(Func<bool> condition, Duration within, string otherwise) =>
        Assert.True(World.RunUntil(condition, within), $"{otherwise} within {within}");

    /// <summary>Runs the world for a time in which something must not be true.</summary>
    public void Forbid(Func<bool> condition, Duration span, string what) =>
        Assert.False(World.RunUntil(condition, span), what);

    /// <summary>Creates the world. The script checks all but commits and elections, and those too if it may split.</summary>
    protected void Create(int servers, SimOptions options, bool mayFormSeveralClusters = false) =>
        World = new(random.NextUInt64(), servers, options with
        {
            BuiltInCheckers = world => mayFormSeveralClusters ? [] : new BuiltInCheckers(world.Parts).Basic(),
            CheckersOf = _ => [this],
            HashesContents = false,
        });
}
