using RaftSim.Server;

namespace RaftSim.Http.Verdict;

/// <summary>The verdict on one server.</summary>
/// <param name="Label">Its id, name and address.</param>
/// <param name="Role">Its place in the Raft configuration.</param>
/// <param name="Health">Whether it works, and if not, the cause.</param>
internal sealed record StatusServer(ServerLabel Label, StatusRole Role, StatusHealth Health)
{
    /// <summary>Its name, or its address if it has none or shares it with a server elsewhere. Commands accept both.</summary>
    public string Name { get; init; } = "";

    /// <summary>The version of its build; empty if it is not known.</summary>
    public string Version { get; init; } = "";

    /// <summary>The version of its state machine; null if it is not known.</summary>
    public ulong? CodeVersion { get; init; }

    /// <summary>Its redundancy zone; empty if it has none, or zones are off.</summary>
    public string Zone { get; init; } = "";

    /// <summary>Its custom upgrade version; empty if it has none, or custom upgrades are off.</summary>
    public string UpgradeVersion { get; init; } = "";

    /// <summary>What autopilot plans for it; empty if the leader does not say.</summary>
    public string Outlook { get; init; } = "";

    /// <summary>Why it has no vote; empty for a voter, or if the leader does not say.</summary>
    public string NonVoterReason { get; init; } = "";

    /// <summary>The number of entries by which it trails the leader; null if that is not known.</summary>
    public long? Lag { get; init; }

    /// <summary>The time since it last heard from the leader; null if that is not known.</summary>
    public Duration? LastContact { get; init; }

    /// <summary>How its state differs from that of other voters; empty if it does not.</summary>
    public string Divergence { get; init; } = "";

    /// <summary>Why it applies no entries; empty if it does.</summary>
    public string ApplyStall { get; init; } = "";

    /// <summary>Whether its log has a recovery that the leader's log lacks.</summary>
    public bool HasLaterRecovery { get; init; }

    /// <summary>Whether it is in the Raft configuration.</summary>
    public bool IsPeer => Role is not StatusRole.None;

    /// <summary>Whether it is known to be a voter.</summary>
    public bool IsVoter => Role is StatusRole.Leader or StatusRole.Voter;

    /// <summary>Whether it is in the Raft configuration, but has failed, has left or is unreachable.</summary>
    public bool IsDown => Health is StatusHealth.Failed or StatusHealth.Left or StatusHealth.Unreachable;

    /// <summary>Whether it is in the Raft configuration, and has a health problem.</summary>
    public bool IsFailing => IsPeer && Health is not (StatusHealth.Healthy or StatusHealth.Alive or StatusHealth.Unknown);

    /// <summary>Lists as many names as fit into a width, but at least one, and counts the others.</summary>
    public static string NamesOf(IEnumerable<StatusServer> servers, int width = 30)
    {
        string[] names = [.. servers.Select(static server => server.Name)];
        string[] lists = [.. Enumerable.Range(1, Math.Min(names.Length, width)).Select(ListFirst)];
        return lists.LastOrDefault(list => list.Length <= width) ?? lists.FirstOrDefault("");

        string ListFirst(int shown) => string.Join(", ", names.Take(shown))
            + (shown < names.Length ? FormattableString.Invariant($" and {names.Length - shown} more") : "");
    }
}
