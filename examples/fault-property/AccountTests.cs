using FsCheck;
using FsCheck.Fluent;
using FsCheck.Xunit;
using RaftSim.Runtime;
using RaftSim.Testing;

public sealed class AccountTests
{
    public static FaultTest<Account> NewTest() => new FaultTest<Account>(() => new Account()) { Target = FaultTarget.Simulator }
        .WithCommands(Gen.Choose(1, 10).Select(amount => new Deposit(amount)))
        .WithCommands(Gen.Constant(new Withdraw(7)))
        .WithQueries(Gen.Constant(new GetBalance()));

    [Property(MaxTest = 20)]
    public Property The_balance_is_never_negative() => NewTest().WithInvariant(balance => balance >= 0).ToProperty();
}
