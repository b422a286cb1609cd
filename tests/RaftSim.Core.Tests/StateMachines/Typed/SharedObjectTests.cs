using System.Text.Json.Serialization;
using RaftSim.Server;
using static RaftSim.Core.Tests.Server.Shapes;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests a state that has one object in two places, and each remedy of its error.</summary>
public sealed partial class SharedObjectTests
{
    private const string TwoAccounts = """{"All":[{"Balance":6}],"First":{"Balance":6}}""";

    [Fact]
    public void A_mutable_object_in_two_places_gets_no_snapshot()
    {
        string error = Assert.Throws<LossySnapshotException>(HolderOf(Bank.WithSharedAccount()).TakeSnapshot).Message;

        Assert.Matches(@"shared Account in Bank\.All and again in Bank\.First.* init.* copy.* =>.*strict: false", error);
        Assert.DoesNotMatch("Preserve|key|JsonIgnore", error);
    }

    [Fact]
    public void A_list_gets_no_snapshot_if_any_of_its_places_can_change_it()
    {
        List<int> list = [];
        Lists[] states =
        [
            new() { Settable = list, Mutable = list }, new() { Settable = list, InitOnly = list },
            new() { ReadOnly = list, Mutable = list },
        ];

        AssertEach(states, state => Assert.Matches(
            "shared List<Int32>.*never changed, store a copy",
            Assert.Throws<LossySnapshotException>(HolderOf(state).TakeSnapshot).Message));
    }

    [Fact]
    public void A_list_that_records_share_raises_no_alarm()
    {
        List<int> list = [1];
        Lists first = new() { InitOnly = list, ReadOnly = list };

        Assert.Empty(WarningsOf(HolderOf<List<Lists>>([first, first with { }])));
    }

    [Fact]
    public void Without_the_strict_mode_each_member_gets_one_warning()
    {
        Node leaf = new() { Children = { new() } };
        Node root = new() { Next = leaf, Children = { leaf, leaf, new() { Children = { leaf } } } };

        Assert.Matches(
            @"^State has a shared Node in Node\.Next and again in Node\.Children",
            Assert.Single(WarningsOf(new StateHolder<Node>(root, strict: false))));
    }

    [Fact]
    public void An_allowed_object_does_not_hide_a_loss()
    {
        HashSet<string> names = new(StringComparer.OrdinalIgnoreCase);
        StateHolder<List<HashSet<string>>> machine = new([names, names], SharedJson.Default, strict: false);

        Assert.Matches("another comparer", Assert.Throws<LossySnapshotException>(machine.TakeSnapshot).Message);
    }

    [Fact]
    public void A_constant_of_its_own_class_only_gets_a_warning()
    {
        StateHolder<List<Account>> machine = HolderOf<List<Account>>([Account.Empty, Account.Empty]);
        Assert.Matches("shared Account", Assert.Single(WarningsOf(machine)));

        Account other = new();
        machine.Value.AddRange(other, other);

        Assert.Throws<LossySnapshotException>(machine.TakeSnapshot);
    }

    // An older server of the same cluster reads these snapshots.
    [Fact]
    public void Each_remedy_saves_the_same_JSON()
    {
        FrozenAccount frozen = new() { Balance = 6 };

        Assert.Equal(TwoAccounts, HolderOf(new FrozenBank([frozen], frozen)).TakeSnapshot());
        Assert.Equal(TwoAccounts, HolderOf(new Bank { All = [new() { Balance = 6 }], First = new() { Balance = 6 } })
            .TakeSnapshot());
        Assert.Equal(TwoAccounts, HolderOf(new ComputingBank([new() { Balance = 6 }])).TakeSnapshot());
        Assert.Equal(TwoAccounts, new Linking().TakeSnapshot());
    }

    [Fact]
    public void A_computed_member_and_Restored_share_the_object_again()
    {
        ComputingBank computing = HolderOf(new ComputingBank([])).LoadSnapshot(TwoAccounts);
        Assert.Same(computing.All[0], computing.First);

        Linking linking = new();
        linking.LoadSnapshot(TwoAccounts);
        ((IStateMachine)linking).Restored(new(1), RestoreReason.Start);
        Assert.Same(linking.Value.All[0], linking.Value.First);
    }

    private static StateHolder<T> HolderOf<T>(T state) => new(state, SharedJson.Default);

    private static List<string> WarningsOf<T>(StateHolder<T> machine)
    {
        List<string> warnings = [];
        machine.OnTypeProblem = warnings.Add;
        machine.TakeSnapshot();
        machine.TakeSnapshot();
        return warnings;
    }

    private sealed class Linking() : StateHolder<Bank>(Bank.WithSharedAccount(), SharedJson.Default, strict: false)
    {
        public override void Restored(LogIndex index, RestoreReason reason) => State.First = State.All[0];
    }

    private sealed class Account
    {
        public static Account Empty { get; } = new();

        public int Balance { get; set; }
    }

    private sealed class Bank
    {
        public List<Account> All { get; set; } = [];

        public Account? First { get; set; }

        public static Bank WithSharedAccount()
        {
            Account account = new() { Balance = 6 };
            return new() { All = [account], First = account };
        }
    }

    private sealed record ComputingBank(List<Account> All)
    {
        public Account? First => All.FirstOrDefault();
    }

    private sealed class FrozenAccount
    {
        public int Balance { get; init; }
    }

    private sealed record FrozenBank(List<FrozenAccount> All, FrozenAccount First);

    private sealed record Lists
    {
        public List<int>? Settable { get; set; }

        public List<int>? InitOnly { get; init; }

        public IReadOnlyList<int>? ReadOnly { get; set; }

        public IList<int>? Mutable { get; set; }
    }

    [JsonSerializable(typeof(Bank)), JsonSerializable(typeof(ComputingBank)), JsonSerializable(typeof(FrozenBank))]
    [JsonSerializable(typeof(List<Lists>)), JsonSerializable(typeof(List<HashSet<string>>))]
    private sealed partial class SharedJson : JsonSerializerContext;
}
