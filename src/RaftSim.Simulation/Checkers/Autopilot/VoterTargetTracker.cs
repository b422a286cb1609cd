using RaftSim.Raft;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Bounds the number of voters that an upgrade must keep. The exact number depends on what each leader knew.
/// </summary>
/// <param name="Min">The lower bound. With fewer servers of the target version, older ones must remain voters.</param>
/// <param name="Max">The upper bound. With that many, they must be demoted.</param>
/// <param name="Upgrade">The oldest and the newest version; <see langword="null"/> if they are the same.</param>
internal readonly record struct VoterBounds(int Min, int Max, string? Upgrade = null)
{
    /// <summary>The bounds after a change that no checker observed.</summary>
    public static VoterBounds Unknown => new(0, int.MaxValue);

    /// <summary>Returns the bounds at a later time. A new upgrade may start with all current voters.</summary>
    public VoterBounds Advance(string? upgrade, int voters) =>
        upgrade is not null && string.Equals(upgrade, Upgrade, StringComparison.Ordinal)
            ? this
            : new(Min, Math.Max(Max, voters), upgrade);
}

/// <summary>
/// Derives the number of voters that an upgrade must keep from the changes that leaders make, not from the number that they
/// record. Each configuration entry has its own bounds, so a new leader continues from the entry in its log. Source:
/// docs/reference/AUTOPILOT.md, "Upgrade in place".
/// </summary>
/// <param name="registry">The actual properties of the servers.</param>
internal sealed class VoterTargetTracker(ServerRegistry registry)
{
    private readonly Lookup<(LogIndex Index, Term Term), VoterBounds> _bounds = new();
    private bool _isInitialized;

    /// <summary>Returns the bounds for the configuration of a leader.</summary>
    public VoterBounds Of(in RaftStatus status, ReplicaLog log)
    {
        if (!_isInitialized && status.Configuration.VoterCount > 0)
        {
            _isInitialized = true;
            int voters = status.Configuration.VoterCount;
            _bounds[KeyOf(status, log)] = new(HasVotingReplica(status.Configuration) ? 0 : voters, voters);
        }

        return _bounds.TryFind(KeyOf(status, log), out VoterBounds bounds) ? bounds : VoterBounds.Unknown;
    }

    /// <summary>Records a configuration change that a leader has made.</summary>
    /// <param name="observation">The step with the change.</param>
    /// <param name="action">Autopilot's action.</param>
    /// <param name="subject">The target of the action.</param>
    /// <param name="before">The members before the change; <see langword="null"/> if the leader's view is uncertain.</param>
    public void RecordChange(in ServerObservation observation, AutopilotStepKind action, ServerId subject, ModelCluster? before)
    {
        Configuration old = observation.Before.Configuration;
        Configuration now = observation.Now.Configuration;

        // The voters come from the configuration, because the leader's state may already lack a server that this change removes.
        VoterBounds bounds = Of(observation.Before, observation.Log).Advance(before?.VoterTarget.Upgrade, old.VoterCount);
        int min = action switch
        {
            _ when HasVotingReplica(old) => 0,

            // A zone needs only one voter, so demotions within a zone lower the bound.
            AutopilotStepKind.Demotion when registry.Find(subject) is not { HasZone: false } =>
                Math.Min(bounds.Min, now.VoterCount),

            // A server has left, or an operator has removed it (or its absent-server record), and no other server can replace
            // it.
            AutopilotStepKind.None when Eligible(now) + AbsentVoters(now) < Eligible(old) + AbsentVoters(old)
                && Eligible(now) < bounds.Min =>
                bounds.Min - 1,
            _ => bounds.Min,
        };

        // Outside of an upgrade, every voter counts. Only for autopilot's own steps is it certain what the leader knew.
        bool isSteadyState = action != AutopilotStepKind.None && !HasVotingReplica(now)
            && before?.Members.All(static one => one is { HasVersion: true, IsOutdated: false }) == true;
        _bounds[KeyOf(observation.Now, observation.Log)] =
            bounds with { Min = Math.Max(min, isSteadyState ? now.VoterCount : 0) };
    }

    // A leader on DotNext reserves the index before it appends the entry.
    private static (LogIndex, Term) KeyOf(in RaftStatus status, ReplicaLog log) => (
        status.ConfigurationIndex,
        status.ConfigurationIndex > log.LastIndex ? status.Term : log.TermAt(status.ConfigurationIndex));

    private static int AbsentVoters(Configuration configuration) => configuration.Absent.Count(static one => one.IsMissed);

    private int Eligible(Configuration configuration) => configuration.Servers.ToArray().Count(one => !IsReadReplica(one));

    private bool HasVotingReplica(Configuration configuration) =>
        configuration.Servers.ToArray().Any(one => one.Suffrage == Suffrage.Voter && IsReadReplica(one));

    private bool IsReadReplica(ConfiguredServer server) => registry.Find(server.Id) is { IsReadReplica: true };
}
