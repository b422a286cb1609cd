using RaftSim.Server;
using RaftSim.Testing;
using static RaftSim.TestUtilities.Parcels;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests each cell of the table of changes in docs/reference/TYPED_STATE.md with an upgrade fault test.</summary>
public sealed class TypeChangeTests
{
    private const string Safe = "";
    private const string Renamed = "First.Count seems to be renamed to Amount";
    private const string Retyped = "First.Count changes from Int32 to String";
    private const string Reordered = "Size.Small is stored as 0, which this version reads as Large";
    private const string KindLost = "cannot read Box, which is stored with the discriminator \"box\"";

    // The older and the newer type, and what the test says for each role, in the order of TypeRole.
    private static readonly (string Older, string Newer, string[] Verdicts)[] _table =
    [
        (nameof(First), nameof(OptionalMembers), [Safe, Safe, "Note", Safe, Safe, "Note"]),
        (nameof(First), nameof(RequiredMember), [Safe, "Fee is new and required", "Fee", "Fee is new and required", Safe, "Fee"]),
        (nameof(First), nameof(InitializedMember), [Safe, "Limit is new, and is written", "Limit", Safe, Safe, "Limit"]),
        (nameof(First), nameof(RemovedMember), [Safe, "Name is removed", "Name", "Name is removed", Safe, "Name"]),
        (nameof(First), nameof(RenamedMember), [Renamed, Renamed, Renamed, Renamed, Renamed, "Amount"]),
        (nameof(First), nameof(KeptJsonName), [Safe, Safe, Safe, Safe, Safe, Safe]),
        (nameof(First), nameof(OtherType), [Retyped, Retyped, Retyped, Retyped, Retyped, "\"Count\":\"7\""]),
        (nameof(First), nameof(WiderType), [Safe, Safe, Safe, Safe, Safe, Safe]),
        (nameof(First), nameof(AddedValue), [Safe, "MoreSizes.Huge is a new value", Safe, Safe, Safe, Safe]),
        (nameof(First), nameof(ReorderedValues), [Reordered, Reordered, Reordered, Reordered, Reordered, "\"Size\":0"]),
        (nameof(OneKind), nameof(AddedKind), [Safe, "Tube is a new kind", Safe, Safe, Safe, Safe]),
        (nameof(OneKind), nameof(RenamedKind), [KindLost, KindLost, KindLost, KindLost, KindLost, "crate"]),
    ];

    public static IEnumerable<object[]> Cells =>
        from row in _table
        from role in Enum.GetValues<TypeRole>()
        select new object[] { role, row.Older, row.Newer, row.Verdicts[(int)role] };

    [Theory]
    [MemberData(nameof(Cells))]
    [InlineData(TypeRole.Command, nameof(OptionalMembers), nameof(OtherDefault), "OptionalMembers.Limit changes from 10 to 20")]
    [InlineData(TypeRole.Command, nameof(RequiredMember), nameof(OptionalMembers), "RequiredMember.Fee changes from none to 0")]
    [InlineData(TypeRole.State, nameof(WiderType), nameof(First), "WiderType.Count changes from Int64 to Int32")]
    [InlineData(TypeRole.Command, nameof(Order), nameof(RenamedLines), Renamed)]
    [InlineData(TypeRole.Command, nameof(Order), nameof(UnreadLines), "PromotedLine.Promotion: the type Promotion")]
    [InlineData(TypeRole.State, nameof(Order), nameof(UnreadLines), "PromotedLine.Promotion: the type Promotion")]
    public async Task The_upgrade_test_fails_by_name_exactly_for_an_unsafe_change(
        TypeRole role, string older, string newer, string verdict)
    {
        Exception? failure = await Record.ExceptionAsync(() => UpgradeAsync(role, older, newer, codeVersion: 0));

        bool isAsExpected = failure is null
            ? verdict is Safe
            : verdict is not Safe && failure.Message.Contains(verdict, StringComparison.Ordinal);
        Assert.True(isAsExpected, failure?.Message ?? "the test has passed");
    }

    [Theory]
    [InlineData(nameof(OneKind), nameof(AddedKind))]
    [InlineData(nameof(First), nameof(AddedValue))]
    [InlineData(nameof(First), nameof(InitializedMember))]
    public Task A_new_command_that_requires_its_version_is_safe(string older, string newer) =>
        UpgradeAsync(TypeRole.Command, older, newer, codeVersion: 1);

    // The clients of both versions send through servers of both, under a leader of each.
    [Theory]
    [InlineData(nameof(OptionalMembers))]
    [InlineData(nameof(Discounted))]
    [InlineData(nameof(ConvertedNull))]
    public async Task Unset_optional_members_are_applied_by_the_older_version(string newer)
    {
        SimpleStateMachine Newer() => Depot.With([TypeRole.Command], newer);
        FaultStep command = FaultStep.Command(((IDepot)Newer()).CommandFor(7));
        FaultTest<SimpleStateMachine> test =
            new(() => Depot.With([TypeRole.Command], nameof(First))) { UpgradedStateMachine = Newer };

        await test.RunAsync(new(3, 1,
        [
            FaultStep.Upgrade(0), FaultStep.Wait(1_500), FaultStep.TransferLeadership(1), FaultStep.Wait(500), command.Via(0),
            FaultStep.TransferLeadership(0), FaultStep.Wait(500), command.Via(0), FaultStep.Wait(500),
        ]));

        Assert.Equal((2, 0), (test.Coverage.CommandsApplied, test.Coverage.CommandsRefused));
    }

    // No server is upgraded when the command is sent, so it is only refused.
    [Theory]
    [InlineData(0, "\"Discount\":5", "Discounted.Discount is new")]
    [InlineData(1, "\"Discount\":0.00,\"IsGift\":true", "Discounted.IsGift is new")]
    public async Task A_command_that_sets_a_new_member_without_its_version_fails_the_test(
        int codeVersion, string members, string verdict)
    {
        FaultTestException failure =
            await Assert.ThrowsAsync<FaultTestException>(() => SendBeforeDiscountsAsync(codeVersion, members));

        Assert.Matches($"{verdict}.*RequiredVersion", failure.Message);
    }

    [Theory]
    [InlineData(0, "\"Discount\":0.00", "Discounted.Discount Discounted.IsGift")]
    [InlineData(1, "\"Discount\":5", "Discounted.IsGift")]
    public async Task A_new_member_without_a_version_gets_a_warning_if_no_command_sets_it(
        int codeVersion, string members, string warned)
    {
        FaultCoverage coverage = await SendBeforeDiscountsAsync(codeVersion, members);

        Assert.Equal(warned.Split(' '), coverage.Warnings.Select(warning => warning.Split(' ')[0]));
        Assert.Contains("warning: Discounted.IsGift is new", coverage.ToString(), StringComparison.Ordinal);
    }

    private static async Task<FaultCoverage> SendBeforeDiscountsAsync(int codeVersion, string members)
    {
        FaultTest<SimpleStateMachine> test = new(() => Depot.With([TypeRole.Command], nameof(First)))
        {
            UpgradedStateMachine = () => Depot.With([TypeRole.Command], nameof(Discounted), codeVersion),
        };
        await test.RunAsync(new(3, 1, [FaultStep.Command($$"""{"Name":"a","Count":1,"Size":0,{{members}}}""")]));
        return test.Coverage;
    }

    private static Task UpgradeAsync(TypeRole role, string older, string newer, int codeVersion)
    {
        IDepot client = (IDepot)Depot.With([role], older);
        FaultStep command = FaultStep.Command(client.CommandFor(7));
        FaultTest<SimpleStateMachine> test = new(() => Depot.With([role], older))
        {
            UpgradedStateMachine = () => Depot.With([role], newer, codeVersion),
        };
        return test.RunAsync(new(3, 1,
        [
            command, command, command, FaultStep.Upgrade(0), FaultStep.Wait(1_000), FaultStep.TransferLeadership(0),
            command.Via(0), command.Via(1), FaultStep.Query(client.QueryForTotal()).Via(0),
        ]));
    }
}
