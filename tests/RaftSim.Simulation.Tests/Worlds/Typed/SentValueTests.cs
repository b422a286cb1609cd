using System.Text;
using System.Text.Json.Serialization;
using FsCheck;
using FsCheck.Fluent;
using FsCheck.Xunit;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that every version of a command's type gets the values that the client has sent.</summary>
public sealed partial class SentValueTests
{
    private static readonly Duration _limit = Duration.Seconds(30);

    // These differ only in their defaults.
    private static readonly Func<IStateMachine>[] _versions =
    [
        () => new Journal<Zeros>(), () => new Journal<Values>(), () => new Journal<Required>(), () => new Journal<Properties>(),
    ];

    private interface IJournal
    {
        List<string> Commands { get; }
    }

    [Property(Replay = "1,7", QuietOnSuccess = true, MaxTest = 40)]
    public FsCheck.Property After_any_change_of_a_default_each_command_has_the_values_that_were_sent()
    {
        Gen<string> line =
            from vat in Gen.Elements("0", "0.00", "0.19", "0.190", "0.21")
            from notify in Gen.Elements("true", "false")
            from note in Gen.Elements("null", "\"\"", "\"none\"")
            select $$"""{"Vat":{{vat}},"Notify":{{notify}},"Note":{{note}}}""";
        Gen<Call> call =
            from lines in line.ArrayOf(2)
            from server in Gen.Choose(0, 2)
            from isInSession in Gen.Elements(true, false)
            select new Call($"[{string.Join(',', lines)}]", server, isInSession);
        Arbitrary<int> version = Gen.Choose(0, _versions.Length - 1).ToArbitrary();

        return Prop.ForAll(version, version, call.ArrayOf(12).ToArbitrary(), (older, newer, calls) =>
        {
            SimWorld world = new(seed: 1, 3, new() { StateMachine = _versions[older], UpgradedStateMachine = _versions[newer] });

            // Each restart replays the log, and the versions run side by side in between.
            foreach ((int server, Call[] share) in calls.Chunk(4).Index())
            {
                Array.ForEach(share, one => Send(world, one));
                world.UpgradeStateMachine(server);
            }

            world.DowngradeStateMachine(0);
            world.RunUntil(() => JournalsOf(world).All(journal => journal.Count == calls.Length), _limit);
            AssertEach(JournalsOf(world), journal => Assert.Equal(calls.Select(one => one.Command), journal));
        });
    }

    private static IEnumerable<List<string>> JournalsOf(SimWorld world) =>
        Enumerable.Range(0, 3).Select(server => ((IJournal)world.StateMachine(server)).Commands);

    private static void Send(SimWorld world, Call call)
    {
        Assert.True(world.RunUntil(() => world.Leader is not null && !world.Status(call.Server).Leader.IsNone, _limit));
        world.RunFor(Duration.Milliseconds(500));
        SessionNumber? number = call.IsInSession
            ? new(ReplyTo<SessionReply>(new OpenSessionRequest(Duration.Seconds(60))).Session, 1, 1)
            : null;
        ReplyTo<CommandReply>(new ProposeRequest(Encoding.UTF8.GetBytes(call.Command)) { Session = number });

        T ReplyTo<T>(ServerRequest request)
        {
            SimRequest sent = world.Request(call.Server, request);
            world.RunUntil(() => sent.Reply is not null, _limit);
            return Assert.IsType<T>(sent.Reply);
        }
    }

    private sealed record Call(string Command, int Server, bool IsInSession);

    private sealed record Zeros(decimal Vat = 0, bool Notify = false, string? Note = null);

    private sealed record Values(decimal Vat = 0.19m, bool Notify = true, string? Note = "none");

    private sealed record Required(decimal Vat, bool Notify, string? Note);

    private sealed class Properties
    {
        public decimal Vat { get; set; } = 0.21m;

        public bool Notify { get; set; } = true;

        public string? Note { get; set; } = "";
    }

    private sealed class Journal<T>() : TypedStateMachine<List<string>, T[], int, int, int>(JournalJson.Default, []), IJournal
    {
        public List<string> Commands => State;

        protected override int Apply(T[] command, in AppliedEntry entry)
        {
            State.Add(Encoding.UTF8.GetString(Serializer.ToBytes(command)));
            return State.Count;
        }
    }

    [JsonSerializable(typeof(List<string>)), JsonSerializable(typeof(int))]
    [JsonSerializable(typeof(Zeros[])), JsonSerializable(typeof(Values[]))]
    [JsonSerializable(typeof(Required[])), JsonSerializable(typeof(Properties[]))]
    private sealed partial class JournalJson : JsonSerializerContext;
}
