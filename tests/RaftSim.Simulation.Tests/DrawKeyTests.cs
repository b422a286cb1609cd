using System.Globalization;
using System.Reflection;
using RaftSim.Simulation.Faults;

namespace RaftSim.Simulation.Tests;

/// <summary>
/// Two values of one draw with the same key are correlated, so every decision needs a key of its own. The keys are the
/// constants of the classes whose names end with Key.
/// </summary>
public sealed class DrawKeyTests
{
    // The known pairs keep their numbers, because all recorded seeds depend on them.
    private static readonly string[] _known =
    [
        // The first gap matters only to the first injection of a kind that was requested by name. In such a run, the time of
        // that injection and its severity are correlated.
        "EventFaultKey.Trigger = InjectionKey.FirstGap",
        "ConfigureKey.LastContact = InjectionKey.FirstGap",
        "CloneKey.IsInPlace = InjectionKey.FirstGap",
        "InjectionKey.FirstGap = SeverityKey.Severity",
        "InjectionKey.FirstGap = JumpKey.Jump",
        "InjectionKey.FirstGap = MidUpgradeKey.AwaitsMigration",
        "InjectionKey.FirstGap = MoveKey.Moved",
        "InjectionKey.FirstGap = RestoreKey.Pause",
        "InjectionKey.FirstGap = TransferKey.HasNoTarget",
        "InjectionKey.FirstGap = UpgradeKey.Minor",

        // When several servers are removed, few of them are mostly removed by their ids, and many by their addresses.
        "InjectionKey.FirstGap = RemoveKey.Count = RemoveKey.IsById",

        // The more servers move, the longer are the pauses between the restarts of the others.
        "MoveKey.Count = OneByOneKey.Step",

        // These faults need no other server.
        "ConfigureKey.RemovesDead = InjectionKey.Other",
        "InjectionKey.Other = RestoreKey.IsStale",
        "InjectionKey.Other = SideKey.Size",
        "InjectionKey.Other = SlowKey.Times",

        // An event-triggered fault is injected where its event occurs, and never prefers the leader.
        "EventFaultKey.HasSecond = InjectionKey.PrefersLeader",
    ];

    private static readonly Type[] _groups =
    [
        .. new[] { typeof(Draw), typeof(SimEngineExtensions) }.SelectMany(static type => type.Assembly.GetTypes())
            .Where(static type => type.Name.EndsWith("Key", StringComparison.Ordinal)),
    ];

    // No two decisions depend on each other by accident, apart from the known ones.
    [Fact]
    public void No_two_decisions_of_a_draw_share_a_key() => Assert.Equal(
        _known.Order(StringComparer.Ordinal), _groups.SelectMany(SharedKeys).Order(StringComparer.Ordinal));

    // The random order of all servers has all keys from its first one on.
    [Fact]
    public void No_decision_of_an_injection_shares_a_key_with_the_server_order() =>
        Assert.Empty(_groups.Where(typeof(InjectionKey).IsAssignableFrom).SelectMany(KeysAfterOrder));

    [Fact]
    public void A_shared_key_is_detected()
    {
        Assert.Equal(["SampleKey.Delay = SampleKey.IsLost"], SharedKeys(typeof(SampleKey)));
        Assert.Equal(["DerivedKey.Server = SampleKey.Size"], SharedKeys(typeof(DerivedKey)));
    }

    // The rule finds a key that belongs to the order, and accepts the first key of the order itself.
    [Fact]
    public void A_key_of_the_order_is_detected() => Assert.Equal(["LateKey.Place"], KeysAfterOrder(typeof(LateKey)));

    // Returns the keys with the same value. Those that a class only inherits are reported for the class that has them.
    private static IEnumerable<string> SharedKeys(Type group) => KeysOf(group)
        .GroupBy(ValueOf)
        .Where(same => same.Count() > 1 && same.Any(key => key.DeclaringType == group))
        .Select(same => string.Join(" = ", same.Select(NameOf).Order(StringComparer.Ordinal)));

    private static IEnumerable<string> KeysAfterOrder(Type group) => KeysOf(group)
        .Where(key => key.DeclaringType == group && ValueOf(key) > InjectionKey.Order)
        .Select(NameOf);

    private static FieldInfo[] KeysOf(Type group) =>
        group.GetFields(BindingFlags.Public | BindingFlags.Static | BindingFlags.FlattenHierarchy);

    private static int ValueOf(FieldInfo key) => Convert.ToInt32(key.GetRawConstantValue(), CultureInfo.InvariantCulture);

    private static string NameOf(FieldInfo key) => $"{key.DeclaringType!.Name}.{key.Name}";

    private abstract class SampleKey
    {
        public const ushort Size = 1;
        public const ushort Delay = 2;
        public const ushort IsLost = 2;
    }

    private abstract class DerivedKey : SampleKey
    {
        public const ushort Server = 1;
        public const ushort Span = 3;
    }

    private abstract class LateKey : InjectionKey
    {
        public const ushort Place = 17;
    }
}
