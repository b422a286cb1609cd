using System.Text;
using FsCheck;
using FsCheck.Fluent;
using FsCheck.Xunit;
using RaftSim.Testing;
using Xunit;

public sealed class AccountTests
{
    [Property(MaxTest = 10)]
    public Property The_balance_is_never_negative() => new FaultTest<Account>(() => new Account())
    {
        Target = FaultTarget.Simulator,
        Schedules = { Commands = Gen.Elements("5", "20", "-7").Select(Encoding.UTF8.GetBytes) },
        AfterEachStep = cluster => Assert.All(cluster.StateMachines, account => Assert.True(account.Balance >= 0)),
    }.ToProperty();
}
