using FsCheck;
using FsCheck.Fluent;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>The faults that last until the end of a <see cref="StopScenario"/>.</summary>
public enum LastingFaultKind
{
    HungStateMachine,
    CutLink,
    OneWayLink,
    SlowLink,
    HungDisk,
    SlowDisk,
    FullDisk,
    Crash,
    Stopping,
}

/// <summary>A fault of a server, or of its link to a peer.</summary>
internal sealed record LastingFault(LastingFaultKind Kind, int Server, int Peer = 0, int Milliseconds = 0)
{
    /// <summary>Whether it adds 0.3 to 0.8 election timeouts to a round trip or a sync. The check allows 0.8.</summary>
    public bool IsNearLimit() => Kind switch
    {
        LastingFaultKind.SlowLink => 2 * Milliseconds is > 120 and <= 320,
        LastingFaultKind.SlowDisk => Milliseconds is > 120 and <= 320,
        _ => false,
    };
}

/// <summary>A question to one server: may these servers stop?</summary>
internal sealed record StopQuestion(int Asked, params int[] Stopping)
{
    public override string ToString() => $"ask {Asked} about {string.Join(" and ", Stopping)}";
}

/// <summary>A cluster with lasting faults, and the questions that an operator asks. Server 0 is the first leader.</summary>
internal sealed record StopScenario(int Servers, LastingFault[] Faults, StopQuestion[] Questions)
{
    public ulong Seed { get; init; } = 1;

    /// <summary>Whether no client sends requests.</summary>
    public bool IsIdle { get; init; }

    public bool PrunesDeadServers { get; init; }

    /// <summary>The time between the faults and the first question.</summary>
    public int DelayMilliseconds { get; init; }

    public static Gen<StopScenario> Generator =>
        from servers in Gen.Elements(3, 3, 4, 5)
        from count in Gen.Choose(1, servers - 1)
        from faults in FaultsOf(servers).ArrayOf(count)
        from questions in QuestionsFor(servers).ArrayOf(4)
        from seed in Gen.Choose(1, 1_000_000)
        from isIdle in Gen.Elements(true, false)
        from prunes in Gen.Elements(true, false)
        from delay in Gen.Elements(0, 300, 1_200, 3_000)
        select new StopScenario(servers, faults, questions)
        {
            Seed = (ulong)seed, IsIdle = isIdle, PrunesDeadServers = prunes, DelayMilliseconds = delay,
        };

    /// <summary>Returns the scenarios with one fault or one question less.</summary>
    public IEnumerable<StopScenario> Shrink() =>
    [
        .. Faults.Select(fault => this with { Faults = [.. Faults.Except([fault])] }),
        .. Questions.Select(question => this with { Questions = [.. Questions.Except([question])] }),
    ];

    public override string ToString() =>
        $"{Servers} servers, seed {Seed}, idle: {IsIdle}, pruning: {PrunesDeadServers}; {string.Join(", ", Faults.ToList())}; "
        + $"after {DelayMilliseconds} ms, {string.Join(", ", Questions.ToList())}";

    private static Gen<LastingFault> FaultsOf(int servers) =>
        from kind in Gen.Elements([.. Enum.GetValues<LastingFaultKind>(), LastingFaultKind.CutLink, LastingFaultKind.CutLink])
        from order in Gen.Shuffle(Enumerable.Range(0, servers))
        from milliseconds in Gen.Elements(20, 60, 150, 300, 600)
        select new LastingFault(kind, order[0], order[1], milliseconds);

    // The leader's stop is the hardest case, and a hook asks a server about itself, so both are frequent.
    private static Gen<StopQuestion> QuestionsFor(int servers) =>
        from first in Gen.OneOf(Gen.Constant(0), Gen.Choose(0, servers - 1))
        from asked in Gen.OneOf(Gen.Constant(first), Gen.Choose(0, servers - 1))
        from count in Gen.Elements(0, 0, 0, 0, 1, 1, 2)
        from others in Gen.Shuffle(Enumerable.Range(0, servers).Except([first]))
        select new StopQuestion(asked, [first, .. others[..count]]);
}
