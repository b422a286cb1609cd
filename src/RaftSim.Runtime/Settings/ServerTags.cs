using System.Globalization;
using RaftSim.Autopilot;

namespace RaftSim.Runtime;

/// <summary>
/// Merges the typed settings of a server into its tags, and finds tags that look like autopilot's but are ignored.
/// </summary>
internal static class ServerTags
{
    // Each tag that autopilot reads, its typed setting, and the letters of keys that may be meant as it.
    private static readonly (string Tag, string Setting, string[] Similar)[] _known =
    [
        (ServerTraits.ZoneTag, nameof(RaftServerOptions.RedundancyZone),
            ["APZONE", "ZONE", "REDUNDANCYZONE", "AVAILABILITYZONE"]),
        (ServerTraits.VersionTag, nameof(RaftServerOptions.UpgradeVersion),
            ["APVERSION", "VERSION", "UPGRADE", "UPGRADEVERSION"]),
        (ServerTraits.NonVoterTag, nameof(RaftServerOptions.NonVotingServer),
            ["NONVOTER", "APNONVOTER", "NONVOTING", "NONVOTINGSERVER", "READREPLICA", "REPLICA", "VOTER"]),
        (ServerTraits.PriorityTag, nameof(RaftServerOptions.LeaderPriority), ["APPRIORITY", "LEADERPRIORITY"]),
        (ServerTraits.PruneDelayTag, nameof(RaftServerOptions.PruneDelay), ["APPRUNEDELAY", "PRUNEDELAY"]),
    ];

    /// <summary>Returns one line for each invalid setting that becomes a tag.</summary>
    public static IEnumerable<string> Problems(RaftServerOptions options)
    {
        if (options.UpgradeVersion is { Length: > 0 } version && !UpgradeVersion.IsCustom(version))
        {
            yield return $"UpgradeVersion \"{version}\": {ServerTraits.VersionRule}";
        }

        if (!ServerTraits.IsPriority(options.LeaderPriority))
        {
            yield return FormattableString.Invariant($"LeaderPriority {options.LeaderPriority}: {ServerTraits.PriorityRule}");
        }

        if (!ServerTraits.IsPruneDelay(options.PruneDelay))
        {
            yield return $"PruneDelay {options.PruneDelay}: {ServerTraits.PruneDelayRule}";
        }
    }

    /// <summary>Returns the tags that the server announces.</summary>
    public static SortedDictionary<string, string> Of(RaftServerOptions options)
    {
        SortedDictionary<string, string> tags = new(options.Meta, StringComparer.Ordinal);
        if (options.RedundancyZone is { Length: > 0 } zone)
        {
            tags[ServerTraits.ZoneTag] = zone;
        }

        if (options.UpgradeVersion is { Length: > 0 } version)
        {
            tags[ServerTraits.VersionTag] = version;
        }

        if (options.LeaderPriority != 0)
        {
            tags[ServerTraits.PriorityTag] = options.LeaderPriority.ToString(CultureInfo.InvariantCulture);
        }

        if (options.PruneDelay != Duration.Zero)
        {
            tags[ServerTraits.PruneDelayTag] = options.PruneDelay.ToString();
        }

        if (options.NonVotingServer)
        {
            tags[ServerTraits.NonVoterTag] = "1";
        }

        return tags;
    }

    /// <summary>
    /// Returns one line for each such tag. A similar key is reported and not accepted, because it may be the application's own.
    /// </summary>
    public static IEnumerable<string> Warnings(RaftServerOptions options)
    {
        SortedDictionary<string, string> announced = Of(options);
        return
            from tag in options.Meta
            where tag.Value.Length > 0
            let reason = WhyIgnored(tag.Key, tag.Value, announced)
            where reason is not null
            let setting = options.NameInSource($"{nameof(options.Meta)}:{tag.Key}")
            select $"autopilot ignores {setting} \"{tag.Value}\": {reason}";
    }

    private static string? WhyIgnored(string key, string value, SortedDictionary<string, string> announced)
    {
        string letters = string.Concat(key.Where(char.IsAsciiLetter)).ToUpperInvariant();
        foreach ((string tag, string setting, string[] similar) in _known)
        {
            if (string.Equals(key, tag, StringComparison.Ordinal))
            {
                return key switch
                {
                    ServerTraits.NonVoterTag when ServerTraits.MarksReadReplica(value) => null,
                    _ when !string.Equals(value, announced[tag], StringComparison.Ordinal) => $"{setting} overrides it",
                    ServerTraits.NonVoterTag when value is not "0" && !bool.TryParse(value, out _) => "must be true or false",
                    ServerTraits.VersionTag when !UpgradeVersion.IsCustom(value) => ServerTraits.VersionRule,
                    ServerTraits.PriorityTag when ServerTraits.ParsePriority(value) is null => ServerTraits.PriorityRule,
                    ServerTraits.PruneDelayTag when ServerTraits.ParsePruneDelay(value) is null => ServerTraits.PruneDelayRule,
                    _ => null,
                };
            }

            if (announced.GetValueOrDefault(tag, "").Length == 0 && Array.Exists(similar, word => IsWithinOneTypo(letters, word)))
            {
                return $"did you mean the setting {setting}?";
            }
        }

        return null;
    }

    /// <summary>Whether at most one letter was added, dropped, replaced, or swapped with the next.</summary>
    private static bool IsWithinOneTypo(ReadOnlySpan<char> typed, ReadOnlySpan<char> word)
    {
        int prefix = typed.CommonPrefixLength(word);
        typed = typed[prefix..];
        word = word[prefix..];
        while (!typed.IsEmpty && !word.IsEmpty && typed[^1] == word[^1])
        {
            typed = typed[..^1];
            word = word[..^1];
        }

        bool isSwap = typed.Length == 2 && word.Length == 2 && typed[0] == word[1] && typed[1] == word[0];
        return isSwap || (typed.Length <= 1 && word.Length <= 1);
    }
}
