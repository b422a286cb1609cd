using FsCheck;
using FsCheck.Fluent;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>The actions in a schedule of faults.</summary>
public enum FaultStepKind
{
    /// <summary>Nothing that one server sends reaches another one.</summary>
    Cut,

    /// <summary>A server is isolated from all others.</summary>
    Isolate,

    /// <summary>Messages from one server to another are delayed.</summary>
    Slow,

    /// <summary>The connections between two servers break, and new ones are refused.</summary>
    Refuse,

    /// <summary>A server crashes. Its disk keeps only the data that is known to be durable.</summary>
    Crash,

    /// <summary>All servers crash after a write, and all except one return at once.</summary>
    CrashAll,

    /// <summary>A crashed server returns.</summary>
    Return,

    /// <summary>All connections are repaired.</summary>
    Heal,

    /// <summary>A server gets a snapshot while only one other server hears the leader. Then those two fail.</summary>
    Corner,

    /// <summary>A message from the leader arrives after the next one. Then the leader is isolated.</summary>
    Overtake,

    /// <summary>Leadership is transferred.</summary>
    Transfer,

    /// <summary>A server that has left returns, or a new one joins.</summary>
    Join,

    /// <summary>A server leaves, and stays away if that is acknowledged.</summary>
    Leave,

    /// <summary>An operator removes a server, and stops it if that is acknowledged.</summary>
    Remove,

    /// <summary>A read replica restarts as an ordinary server, so that autopilot promotes it.</summary>
    Promote,

    /// <summary>A server restarts as a read replica, so that autopilot demotes it.</summary>
    Demote,

    /// <summary>A server restarts with another version.</summary>
    ChangeVersion,

    /// <summary>A server restarts in another redundancy zone.</summary>
    ChangeZone,
}

/// <summary>The faults in the middle of a change of a vote.</summary>
public enum Interruption
{
    /// <summary>No fault.</summary>
    None,

    /// <summary>The leader is isolated when the new members are on their way, but not committed.</summary>
    IsolateBeforeCommit,

    /// <summary>The leader crashes at that moment.</summary>
    CrashBeforeCommit,

    /// <summary>The leader is isolated when it has committed the new members, before the configuration follows.</summary>
    IsolateAfterCommit,

    /// <summary>The leader crashes at that moment.</summary>
    CrashAfterCommit,

    /// <summary>All servers crash at that moment.</summary>
    CrashAllAfterCommit,
}

/// <summary>A step in a schedule of faults.</summary>
/// <param name="Kind">The action.</param>
/// <param name="Server">The affected server.</param>
/// <param name="Other">The other affected server.</param>
/// <param name="Ticks">The time before the next step.</param>
public sealed record FaultStep(FaultStepKind Kind, int Server, int Other, int Ticks)
{
    /// <summary>The fault in the middle of a step that changes the membership.</summary>
    public Interruption Interruption { get; init; }

    /// <inheritdoc/>
    public override string ToString() =>
        $"{Kind} {Server}>{Other} {Ticks}" + (Interruption == Interruption.None ? "" : $" {Interruption}");
}

/// <summary>Generates steps, and shortens failing schedules.</summary>
public static class FaultSteps
{
    private const int TicksMax = 12;

    /// <summary>Generates steps that keep the membership, and can shorten them.</summary>
    public static Arbitrary<FaultStep> Any() => Arb.From(Make(), Shrink);

    /// <summary>Generates steps that keep the membership.</summary>
    public static Gen<FaultStep> Make() =>
        from kind in Gen.Elements(Enum.GetValues<FaultStepKind>().Where(static kind => kind < FaultStepKind.Join))
        from server in Gen.Choose(0, 4)
        from other in Gen.Choose(1, 4)
        from ticks in Gen.Choose(0, TicksMax)
        select new FaultStep(kind, server, other, ticks);

    /// <summary>Generates steps that are mostly of one kind.</summary>
    public static Gen<FaultStep> Make(FaultStepKind often) =>
        from step in Make()
        from isOther in Gen.Choose(0, 2)
        select isOther == 0 ? step : step with { Kind = often };

    /// <summary>Returns simpler steps.</summary>
    public static IEnumerable<FaultStep> Shrink(FaultStep step) =>
        new[] { step with { Ticks = 0 }, step with { Interruption = Interruption.None } }.Where(other => other != step);
}

/// <summary>Generates steps of which two in three change the membership.</summary>
public static class MembershipSteps
{
    /// <summary>Generates such steps, and can shorten them.</summary>
    public static Arbitrary<FaultStep> Any() => Arb.From(Make(), FaultSteps.Shrink);

    // The two scripted steps need a cluster in which all servers vote.
    private static Gen<FaultStep> Make() =>
        from fault in FaultSteps.Make().Where(static step => step.Kind is not (FaultStepKind.Corner or FaultStepKind.Overtake))
        from kind in Gen.Elements(Enum.GetValues<FaultStepKind>().Where(static kind => kind >= FaultStepKind.Join))
        from interruption in Gen.Elements(Enum.GetValues<Interruption>())
        from isFault in Gen.Choose(0, 2)
        select isFault == 0 ? fault : fault with { Kind = kind, Interruption = interruption };
}
