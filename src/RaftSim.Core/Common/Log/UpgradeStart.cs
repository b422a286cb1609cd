namespace RaftSim;

/// <summary>
/// The state of a cluster at the start of the current upgrade. The Raft configuration stores it, so that every later
/// leader knows it. Default: no upgrade is in progress, or its start is not known. The rule is in
/// <c>Autopilot/UpgradeVoters.cs</c>.
/// </summary>
/// <param name="Voters">The number of voters at that time.</param>
/// <param name="Version">
/// The version that the cluster is upgrading to; empty if the configuration has not changed since the upgrade began.
/// </param>
public readonly record struct UpgradeStart(int Voters, string Version);
