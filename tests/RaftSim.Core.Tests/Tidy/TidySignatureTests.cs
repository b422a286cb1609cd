using System.Reflection;
using RaftSim.Server;
using RaftSim.Simulation;
using RaftSim.Verification.Campaigns;
using RaftSim.WhatIf.Reports;

namespace RaftSim.Core.Tests.Tidy;

/// <summary>
/// Deterministic code declares only members that behave the same in every run. The rules are in SignatureRules.
/// </summary>
public sealed class TidySignatureTests
{
    private static readonly Assembly _core = typeof(Invariant).Assembly;
    private static readonly Assembly[] _simulation =
        [typeof(SimDisk).Assembly, typeof(CampaignRecord).Assembly, typeof(RunReport).Assembly];

    [Fact]
    public void Core_declares_nothing_that_is_not_deterministic() => Assert.Equal(
        [
            // Go parses the fraction of a duration as a double, and the result must match to the nanosecond. The wrapper
            // Lookup holds a dictionary that cannot be enumerated. A configuration, which is also static, has one that
            // never changes.
            "RaftSim.DurationText.ReadComponent: Double", "RaftSim.DurationText.ReadFraction: Double",
            "RaftSim.DurationText.TryAdd: Double",
            "RaftSim.Lookup`2._values: Dictionary`2", "RaftSim.Raft.Configuration._positions: FrozenDictionary`2",

            // It refuses a time of the user that depends on the time zone.
            "RaftSim.Server.RequestCheck.IsLocal: DateTime",
        ],
        SignatureRules.Nondeterministic(SignatureRules.WithClosures(_core), mayUseFiles: false));

    // The same holds for simulated worlds, except that they may write traces.
    [Fact]
    public void Simulation_declares_nothing_that_is_not_deterministic() => Assert.Empty(
        SignatureRules.Nondeterministic(_simulation.SelectMany(SignatureRules.WithClosures).Where(IsBound), mayUseFiles: true));

    // A world is one object graph. No static holds state that a second world in the same process could see. These caches
    // hold only what follows from the declarations of types.
    [Fact]
    public void Core_and_Simulation_keep_no_state_in_statics() => Assert.Equal(
        [
            "RaftSim.Server.CollectionComparers._properties can be changed inside",
            "RaftSim.Server.JsonRaftSerializer._byContext can be changed inside",
            "RaftSim.Server.StateTraits._walk can be changed inside",
            "RaftSim.Server.UnorderedChecksum._inProgress can be assigned",
        ],
        SignatureRules.MutableStatics(_simulation.Prepend(_core).SelectMany(SignatureRules.HandWritten).Where(IsBound)));

    // Classes are not made for inheritance: they are sealed, static, or abstract with constructors closed to
    // other assemblies. Users derive only from the classes listed here.
    [Fact]
    public void Public_classes_are_sealed_or_closed() => Assert.Equal(
        [
            typeof(RaftSerializer).FullName!, typeof(SimpleStateMachine).FullName!, typeof(TypedStateMachine<,,,>).FullName!,
            typeof(TypedStateMachine<,,,,>).FullName!,
        ],
        SignatureRules.InheritableClasses(_simulation.Prepend(_core).SelectMany(SignatureRules.HandWritten)));

    // These assemblies are parts of the tool, and no packages.
    [Theory]
    [InlineData(typeof(CampaignRecord))]
    [InlineData(typeof(RunReport))]
    public void Verification_and_WhatIf_have_no_public_types(Type member) => Assert.Empty(member.Assembly.GetExportedTypes());

    private static bool IsBound(Type type) => type.Assembly != typeof(SimWorld).Assembly || !SimulatedThreading.Declares(type);
}
