using System.Text;
using FsCheck;
using FsCheck.Fluent;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that a property reports what it has exercised, and cannot pass without testing anything.</summary>
public sealed class FaultCoverageTests
{
    // The type argument is inferred, so the JSON has no discriminator.
    private static readonly Gen<byte[]> _mistyped = Gen.Constant(RaftSerializer.Json(CashbookJson.Default).ToBytes(new Debit(1)));

    [Fact]
    public void A_property_whose_commands_are_all_refused_fails_with_the_reason()
    {
        FaultTest<Cashbook> test = new(() => new())
        {
            Schedules = { Commands = _mistyped },
            AfterHealing = cluster => Assert.NotEmpty(cluster.Requests),
        };

        Exception failure = Assert.ThrowsAny<Exception>(() => Check(test, schedules: 1));

        Assert.Matches("No generated command was applied.*was refused: .*discriminator", failure.Message);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_property_with_an_invariant_and_nothing_to_apply_fails(bool hasGenerator)
    {
        FaultTest<Cashbook> test = new FaultTest<Cashbook>(() => new()).WithInvariant(state => state.Balance == 0);
        if (hasGenerator)
        {
            test.WithCommands(Gen.Constant(new Credit(1))).Schedules.Only(FaultStepKind.Crash);
        }

        Exception failure = Assert.ThrowsAny<Exception>(() => Check(test, schedules: 1));

        Assert.Contains("The schedules have no commands", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    [Extended]
    public void Untyped_client_code_gets_the_same_faults_as_typed_code()
    {
        Gen<Credit> credits = Gen.Constant(new Credit(1));
        FaultTest<Cashbook> typed = new FaultTest<Cashbook>(() => new()).WithCommands(credits).WithoutModel()
            .WithClient(client => client.Raft, (raft, booking) => raft.ApplyAsync(booking));
        FaultTest<Cashbook> untyped = new FaultTest<Cashbook>(() => new())
        {
            Client = async (client, text) =>
                Encoding.UTF8.GetString((await client.Raft.ApplyAsync(Encoding.UTF8.GetBytes(text))).Span),
        }.WithCommands(credits);

        Check(typed, schedules: 3);
        Check(untyped, schedules: 3);

        Assert.NotEqual(0, typed.Coverage.UnknownOutcomes);
        Assert.Equal(typed.Coverage.ToString(), untyped.Coverage.ToString());
    }

    [Fact]
    public void A_property_about_refusals_passes()
    {
        FaultTest<Cashbook> test = new(() => new())
        {
            Schedules = { Commands = Gen.Constant("garbage"u8.ToArray()) },
            AfterHealing = cluster => Assert.DoesNotContain(cluster.Requests, one => one.Outcome == RequestOutcome.Succeeded),
        };

        Check(test, schedules: 2);

        Assert.NotEqual(0, test.Coverage.CommandsRefused);
    }

    [Fact]
    public void A_short_schedule_of_mostly_invalid_commands_passes()
    {
        FaultTest<Cashbook> test = new(() => new()) { Schedules = { StepsMax = 1 } };
        test.Schedules.Only(FaultStepKind.Command);

        Check(test.WithCommands(Gen.Choose(-30, 0).Select(amount => new Credit(amount))), schedules: 1);

        Assert.Equal(2, test.Coverage.Schedules);
    }

    [Fact]
    public void A_kind_of_command_that_was_never_applied_is_reported()
    {
        FaultTest<Cashbook> test = new(() => new());

        Check(test.WithCommands(Gen.Constant(new Credit(1))).WithCommands(Gen.Constant(new Debit(-1))), schedules: 2);

        Assert.EndsWith("; never applied: Debit", test.Coverage.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_run_counts_what_has_happened()
    {
        FaultTest<Cashbook> test = new(() => new());

        await test.RunAsync(new(3, 1,
        [
            test.Command(new Credit(1)), test.Command(new Debit(1)).LoseResponse(), test.Command(new Debit(-1)), test.Query(""),
            FaultStep.Crash(FaultStep.Leader), FaultStep.Wait(5_000),
        ]));

        Assert.Equal(
            "commands: 2 applied, 1 refused, 1 unknown; queries: 1; elections: 2; snapshots loaded: 1; prunings: 1",
            test.Coverage.ToString());
    }

    [Theory]
    [Extended]
    [InlineData(true)]
    [InlineData(false)]
    public void The_pruning_property_needs_pruning(bool prunes)
    {
        FaultTest test = new()
        {
            Schedules = { Weights = { [FaultStepKind.Autopilot] = 0 } },
            Configure = options => options.InitialAutopilot = options.InitialAutopilot with { CleanupDeadServers = prunes },
            AfterSettling = cluster => Assert.DoesNotContain(cluster.Voters, voter => !voter.IsRunning),
        };

        Exception? failure = Record.Exception(() => Check(test, Repeats.Of(quick: 5, full: 500)));

        Assert.Matches(prunes ? "^$" : "after settling: Assert.DoesNotContain", failure?.Message ?? "");
    }

    [Fact]
    public Task Settling_restarts_only_the_servers_that_a_quorum_needs() => new FaultTest
    {
        AfterSettling = cluster => Assert.Equal(3, cluster.Servers.Count(server => server.IsRunning)),
    }.RunAsync(new(5, 1, [FaultStep.Crash(0), FaultStep.Crash(1), FaultStep.Crash(2), FaultStep.Crash(3)]));

    private static void Check<TMachine>(FaultTest<TMachine> test, int schedules)
        where TMachine : class, IStateMachine => test.ToProperty().Check(Property.Config.WithMaxTest(schedules));
}
