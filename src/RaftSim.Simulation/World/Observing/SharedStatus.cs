using RaftSim.Raft;

namespace RaftSim.Simulation;

/// <summary>
/// An immutable boxed status that checkers can retain without copying. The struct is large, and nearly every step changes it.
/// </summary>
internal sealed class SharedStatus(in RaftStatus status)
{
    private readonly RaftStatus _status = status;

    /// <summary>The status in which all values have their defaults.</summary>
    public static SharedStatus Default { get; } = new(default);

    /// <summary>The status of a server before its first observation.</summary>
    public static SharedStatus Unknown { get; } = new(new RaftStatus
    {
        Self = default,
        Role = RaftRole.Follower,
        Term = Term.Zero,
        Vote = default,
        Leader = default,
        LastIndex = LogIndex.Zero,
        LastTerm = Term.Zero,
        DurableIndex = LogIndex.Zero,
        Commit = LogIndex.Zero,
        Applied = LogIndex.Zero,
        HasCommittedThisTerm = false,
        Configuration = Configuration.Empty,
        ConfigurationIndex = LogIndex.Zero,
        LeaderContact = null,
    });

    public ref readonly RaftStatus Value => ref _status;

    /// <summary>This status with the <see cref="IObservedLog.HiddenProposal"/> as its configuration, if there is one.</summary>
    public SharedStatus? WithProposal { get; init; }

    /// <summary>Returns the present status of an engine.</summary>
    public static SharedStatus Of(IObservedLog engine) => new(engine.Status)
    {
        WithProposal = engine.HiddenProposal is var (index, configuration)
            ? new(engine.Status with { ConfigurationIndex = index, Configuration = configuration })
            : null,
    };
}
