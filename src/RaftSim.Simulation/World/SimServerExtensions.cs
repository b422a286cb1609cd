using System.Collections.Immutable;
using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>
/// A server's settings for autopilot, for <see cref="SimOptions.Configure"/>. Each method returns a copy of the options with one
/// tag of <see cref="ServerOptions.Meta"/> set, or without that tag for a default value.
/// </summary>
public static class SimServerExtensions
{
    /// <summary>Sets the redundancy zone. It needs <see cref="AutopilotConfig.EnableRedundancyZones"/>.</summary>
    public static ServerOptions WithRedundancyZone(this ServerOptions options, string? zone) =>
        WithTag(options, ServerTraits.ZoneTag, zone);

    /// <summary>
    /// Sets the version (X, X.Y or X.Y.Z) that an upgrade migration compares. It needs
    /// <see cref="AutopilotConfig.EnableCustomUpgrades"/>. A simulated server without one has version 0.1.0. A server keeps its
    /// version, so give the newer one to <see cref="SimOptions.Newcomers"/>.
    /// </summary>
    public static ServerOptions WithUpgradeVersion(this ServerOptions options, string? version)
    {
        bool isValid = string.IsNullOrEmpty(version) || UpgradeVersion.IsCustom(version);
        Rule.Require(isValid, nameof(version), $"\"{version}\"", ServerTraits.VersionRule);
        return WithTag(options, ServerTraits.VersionTag, version);
    }

    /// <summary>Makes the server a read replica. It needs no switch. An initial peer votes until autopilot demotes it.</summary>
    public static ServerOptions WithNonVotingServer(this ServerOptions options, bool isNonVoting = true) =>
        WithTag(options, ServerTraits.NonVoterTag, isNonVoting ? "1" : null);

    /// <summary>
    /// Sets the priority for leadership, from -1000 to 1000. It needs no switch. Elections ignore it, and autopilot then
    /// transfers leadership to the available voter with the highest one.
    /// </summary>
    public static ServerOptions WithLeaderPriority(this ServerOptions options, int priority)
    {
        Rule.Require(ServerTraits.IsPriority(priority), nameof(priority), priority, ServerTraits.PriorityRule);
        return WithTag(options, ServerTraits.PriorityTag, priority == 0 ? null : priority.ToString(CultureInfo.InvariantCulture));
    }

    /// <summary>
    /// Sets how long a failed server must be silent before <see cref="AutopilotConfig.CleanupDeadServers"/> prunes it, up to
    /// 720 hours. The longest delay of any member applies. It ends early if the removal raises the failure tolerance.
    /// </summary>
    public static ServerOptions WithPruneDelay(this ServerOptions options, Duration delay)
    {
        Rule.Require(ServerTraits.IsPruneDelay(delay), nameof(delay), delay, ServerTraits.PruneDelayRule);
        return WithTag(options, ServerTraits.PruneDelayTag, delay == Duration.Zero ? null : delay.ToString());
    }

    private static ServerOptions WithTag(ServerOptions options, string tag, string? value)
    {
        ArgumentNullException.ThrowIfNull(options);
        ImmutableSortedDictionary<string, string> tags = options.Meta.ToImmutableSortedDictionary(StringComparer.Ordinal);
        return options with { Meta = string.IsNullOrEmpty(value) ? tags.Remove(tag) : tags.SetItem(tag, value) };
    }
}
