using System.Text;
using System.Text.Json.Serialization;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;
using RaftSim.Wire;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests a nullable array of bytes in fault tests, and after an upgrade from release 0.12.0.</summary>
public sealed partial class NullBytesUpgradeTests
{
    private static RaftSerializer Json => BytesJson.Default;

    internal interface IBytes
    {
        byte[]? Data { get; }
    }

    [Fact]
    public async Task Client_code_gets_the_null_of_a_command_and_a_query()
    {
        int compared = 0;
        FaultTest<Machine<Plain, Plain>> test = new(static () => new());
        test.WithClient(
            static client => client,
            static (client, command) => client.Session.ApplyAsync(command),
            static (client, query) => client.Raft.QueryAsync(query));
        test.WithModel(0, static (state, _) => (state, new Plain(null)), static (_, _) => new Plain(null),
            sameQueryResult: (_, actual) => ++compared > 0 && actual.Data is null);

        await test.RunAsync(new(3, 1,
            [FaultStep.Wait(1_500), test.Command(new Plain(null)), test.Query(new Plain(null)), FaultStep.Wait(500)]));

        Assert.Equal(1, test.Coverage.CommandsApplied);
        Assert.NotEqual(0, compared);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Results_keep_null_even_if_the_log_records_a_member_of_an_older_release(bool hasOlderMember)
    {
        SimWorld world = new(seed: 1, 3, new() { StateMachine = static () => new Machine<Plain, Plain>() });
        int leader = world.AwaitLeader();

        Assert.Equal(("""{"Data":null}""", true), ApplyBeside(world, hasOlderMember ? (leader + 1) % 3 : null));
        Assert.Equal(!hasOlderMember, world.Node(leader).State.KeepsNullBytes);
    }

    [Fact]
    public void A_command_is_not_marked_if_the_context_has_no_bytes()
    {
        SimWorld world = new(seed: 1, 3, new() { StateMachine = static () => new Counter() });

        Assert.Equal(("1", false), ApplyBeside(world, older: null, "1"));
    }

    [Fact]
    public async Task Omitting_null_is_safe_in_a_command()
    {
        byte[] command = Json.ToBytes(new Omitting(null));
        FaultTest<SimpleStateMachine> test = await UpgradeAsync(static () => new Machine<Omitting, Plain>(), command);

        Assert.Equal((2, 0), (test.Coverage.CommandsApplied, test.Coverage.CommandsRefused));
        Assert.Null(Json.ReadRequest<Plain>(command).Data);
    }

    [Fact]
    public async Task Omitting_null_in_the_result_of_an_old_command_fails_with_both_versions_named()
    {
        Exception? failure = await Record.ExceptionAsync(
            static () => UpgradeAsync(static () => new Machine<Plain, Omitting>(), Json.ToBytes(new Plain(null))));

        Assert.Matches(@"but the older version on server \d with .*WhenWritingNull", failure?.Message);
    }

    private static (string Result, bool RequiresNullBytes) ApplyBeside(SimWorld world, int? older, string command = "{}")
    {
        UserCommand? logged = null;
        RunBeside(world, older, entry => logged = WireCodec.DecodeCommand(entry.Payload) as UserCommand ?? logged);
        SimRequest request = world.Propose(world.AwaitLeader(), Encoding.UTF8.GetBytes(command));
        world.RunUntil(() => request.IsOver, Duration.Seconds(5));
        return (Encoding.UTF8.GetString(Assert.IsType<CommandReply>(request.Reply).Result.Span), logged!.RequiresNullBytes);
    }

    // One server announces the level of release 0.12.0 from now on.
    private static void RunBeside(SimWorld world, int? older, Action<LogEntry> onCommand)
    {
        world.Network.Rewrite = (from, sent) =>
        {
            if (sent.Message.Raft.Entries.Span is [.., { Kind: EntryKind.Command } entry])
            {
                onCommand(entry);
            }

            return from == older && sent.Message.Body is Announcement said
                ? sent with { Message = ServerMessage.Of(said with { CommandLevel = ClusterCommand.NullBytesLevel - 1 }) }
                : sent;
        };
        world.RunFor(Duration.Seconds(2));
    }

    private static async Task<FaultTest<SimpleStateMachine>> UpgradeAsync(Func<SimpleStateMachine> newer, byte[] command)
    {
        FaultTest<SimpleStateMachine> test = new(static () => new Machine<Plain, Plain>()) { UpgradedStateMachine = newer };
        await test.RunAsync(new(3, 1,
        [
            FaultStep.Wait(1_500), FaultStep.Command(command), FaultStep.Wait(500), FaultStep.Upgrade(0), FaultStep.Wait(1_500),
            FaultStep.Command(command), FaultStep.Wait(500),
        ]));
        return test;
    }

    internal sealed record Plain(byte[]? Data) : IBytes;

    internal sealed record Omitting([property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] byte[]? Data)
        : IBytes;

    private sealed class Machine<TCommand, TCommandResult>()
        : TypedStateMachine<Plain, TCommand, TCommandResult, Plain, Plain>(Json, new(null))
        where TCommand : IBytes
    {
        protected override TCommandResult Apply(TCommand command, in AppliedEntry entry)
        {
            State = new(command.Data);
            entry.Publish(State, Serializer);
            return Serializer.Read<TCommandResult>("{}"u8.ToArray());
        }

        protected override Plain Query(Plain query) => query;
    }

    private sealed class Counter() : TypedStateMachine<int, int, int, int, int>(NumberJson.Default, 0)
    {
        protected override int Apply(int command, in AppliedEntry entry) => State += command;
    }

    [JsonSerializable(typeof(int))]
    private sealed partial class NumberJson : JsonSerializerContext;

    [JsonSerializable(typeof(Plain)), JsonSerializable(typeof(Omitting))]
    private sealed partial class BytesJson : JsonSerializerContext;
}
