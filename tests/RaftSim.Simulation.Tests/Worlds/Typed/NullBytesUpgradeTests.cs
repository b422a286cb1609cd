using System.Text.Json.Serialization;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests a nullable array of bytes, and the remedy of its warning, in fault tests.</summary>
public sealed partial class NullBytesUpgradeTests
{
    private static RaftSerializer Json => BytesJson.Default;

    internal interface IBytes
    {
        byte[]? Data { get; }
    }

    [Fact]
    public async Task A_strict_machine_passes_and_its_client_code_gets_the_null_of_a_query()
    {
        int compared = 0;
        FaultTest<Machine<Plain, Plain>> test = new(static () => new());
        test.WithClient(
            static client => client,
            static (client, command) => client.Session.ApplyAsync(command),
            static (client, query) => client.Raft.QueryAsync(query));
        test.WithModel(0, static (state, _) => (state, new Plain([])), static (_, _) => new Plain(null),
            sameQueryResult: (_, actual) => ++compared > 0 && actual.Data is null);

        await test.RunAsync(new(3, 1,
            [FaultStep.Wait(1_500), test.Command(new Plain(null)), test.Query(new Plain(null)), FaultStep.Wait(500)]));

        Assert.Equal(1, test.Coverage.CommandsApplied);
        Assert.NotEqual(0, compared);
    }

    [Fact]
    public async Task The_remedy_is_safe_in_a_command()
    {
        byte[] command = Json.ToBytes(new Remedied(null));
        FaultTest<SimpleStateMachine> test = await UpgradeAsync(static () => new Machine<Remedied, Plain>(), command);

        Assert.Equal((2, 0), (test.Coverage.CommandsApplied, test.Coverage.CommandsRefused));
        Assert.Null(Json.ReadRequest<Plain>(command).Data);
    }

    [Fact]
    public async Task The_remedy_in_the_result_of_an_old_command_fails_with_both_versions_named()
    {
        Exception? failure = await Record.ExceptionAsync(
            static () => UpgradeAsync(static () => new Machine<Plain, Remedied>(), Json.ToBytes(new Plain(null))));

        Assert.Matches(@"but the older version on server \d with .*WhenWritingNull", failure?.Message);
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

    internal sealed record Remedied([property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] byte[]? Data)
        : IBytes;

    private sealed class Machine<TCommand, TAnswer>()
        : TypedStateMachine<Plain, TCommand, TAnswer, Plain, Plain>(Json, new(null), strict: true)
        where TCommand : IBytes
    {
        protected override TAnswer Apply(TCommand command, in AppliedEntry entry)
        {
            State = new(command.Data);
            entry.Publish(State, Serializer);
            return Serializer.Read<TAnswer>("{}"u8.ToArray());
        }

        protected override Plain Query(Plain query) => query;
    }

    [JsonSerializable(typeof(Plain)), JsonSerializable(typeof(Remedied))]
    private sealed partial class BytesJson : JsonSerializerContext;
}
