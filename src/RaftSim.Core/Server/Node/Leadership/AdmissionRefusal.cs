namespace RaftSim.Server;

/// <summary>Why a leader does not admit a server, and what an operator can do about it.</summary>
/// <param name="Reason">The cause, for programs.</param>
/// <param name="Text">The cause, for operators.</param>
internal sealed record AdmissionRefusal(ReasonCode Reason, string Text)
{
    public static AdmissionRefusal Mismatch(ReasonCode reason, string mismatch) => new(reason, $"{mismatch}: it is not admitted");

    public static AdmissionRefusal Removed(Joiner joiner) =>
        new(ReasonCode.Removed, MembershipRemedies.DescribeRemoval(joiner.Name, joiner.Address));

    public static AdmissionRefusal RemovedByRecovery(Joiner joiner) =>
        new(ReasonCode.RemovedByRecovery, RecoveryGuard.DescribeRemoval(joiner.Name, joiner.Address));

    public static AdmissionRefusal NotListed(Joiner joiner, string region, bool isOwnRegion) => new(
        ReasonCode.NotListed,
        $"{joiner} in region {region} is not one of the initial peers: it is not admitted"
            + (isOwnRegion ? $"; to add it, start it with {SettingNames.Join}" : ""));

    public static AdmissionRefusal LacksRevocations(Joiner joiner, string version) => new(
        ReasonCode.OlderRelease,
        $"{joiner} is not admitted: it runs version {version}, which cannot apply the restore that has kept this cluster's "
            + "deleted tokens deleted: upgrade it first");

    public static AdmissionRefusal OlderStateMachine(Joiner joiner, int version, int usedVersion) => new(
        ReasonCode.OlderRelease,
        $"{joiner} is not admitted: it has version {version} of the state machine, but the cluster has used version "
            + $"{usedVersion}");

    public static AdmissionRefusal InvalidName(Joiner joiner, int lengthMax) =>
        new(ReasonCode.None, $"the name of {joiner} must have 1 to {lengthMax} characters");

    public static AdmissionRefusal SameName(Joiner joiner, ServerAddress owner) =>
        new(ReasonCode.SameName, $"{joiner} is not admitted: the name {joiner.Name} belongs to the running server at {owner}");

    public static AdmissionRefusal OldAddressResponds(Joiner joiner, ServerAddress address, Duration timeout) =>
        new(ReasonCode.FormerSelfAnswers, $"{joiner} will be admitted once it has been silent at {address} for {timeout}");

    public static AdmissionRefusal PredecessorResponds(
        Joiner joiner, string member, ServerAddress address, Duration timeout, bool wouldRemovalHelp) => new(
        ReasonCode.FormerSelfAnswers,
        $"{joiner} will be admitted once the member {member}, which has the same id or address, has been silent at {address} "
            + $"for {timeout} (FailureTimeout){(wouldRemovalHelp ? ", or has been removed" : "")}");
}

/// <summary>A server that is not in the configuration, as messages name it.</summary>
/// <param name="Name">The name that it announces.</param>
/// <param name="Address">The address that it sends from.</param>
internal readonly record struct Joiner(string Name, ServerAddress Address)
{
    /// <inheritdoc/>
    public override string ToString() => $"{Name} at {Address}";
}
