using System.Text.RegularExpressions;

namespace RaftSim.Runtime;

/// <summary>Infers from the name and value of an ignored key whether it was meant as a <see cref="BootstrapInput"/>.</summary>
internal static partial class BootstrapKeys
{
    private const RegexOptions Matching = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture;

    /// <summary>Classifies a key that has the server's section or prefix, so that a loose resemblance suffices.</summary>
    /// <param name="name">The key without that section or prefix.</param>
    /// <param name="value">Its value.</param>
    public static BootstrapInput OfOwn(string name, string? value)
    {
        if (string.IsNullOrWhiteSpace(value) || value.ToUpperInvariant() is "0" or "1" or "FALSE")
        {
            return BootstrapInput.None;
        }

        return ListsServers(name, value) ? BootstrapInput.OtherServers : OfName(name);
    }

    /// <summary>
    /// Classifies a key outside the server's section. It may belong to another program, so it must have the name of a setting,
    /// and either a similar section, or no section and an address.
    /// </summary>
    /// <param name="path">The whole key, with any separators.</param>
    /// <param name="value">Its value.</param>
    /// <param name="section">The name of the server's section.</param>
    public static BootstrapInput OfMisplaced(string path, string? value, string section)
    {
        Match key = TrailingKey().Match(path);
        if (!key.Success || value is null || ServiceLink().IsMatch(path))
        {
            return BootstrapInput.None;
        }

        string parent = LettersOf(path[..key.Index].TrimEnd(':').Split(':')[^1]);
        bool isSimilar = Resembles(parent, LettersOf(section)) || Resembles(parent, "RAFT")
            || parent.StartsWith("RAFTSIM", StringComparison.Ordinal);
        bool isTopLevelAddress = key.Index == 0 && Address().IsMatch(value);
        return isSimilar || isTopLevelAddress ? OfOwn(key.Value, value) : BootstrapInput.None;
    }

    /// <summary>Classifies a file that is not read, by the keys in its text.</summary>
    public static BootstrapInput OfUnreadFile(string text, string section)
    {
        if (!text.Contains(section, StringComparison.OrdinalIgnoreCase))
        {
            return BootstrapInput.None;
        }

        IEnumerable<Match> keys = text.Split('"').Select(static word => TrailingKey().Match(word));
        return Combine(keys.Where(static key => key.Success).Select(static key => OfName(key.Value)));
    }

    /// <summary>Classifies a group of keys. Other servers take priority, because no data directory replaces them.</summary>
    public static BootstrapInput Combine(IEnumerable<BootstrapInput> inputs) =>
        inputs.Where(static input => input != BootstrapInput.None).Order().FirstOrDefault();

    /// <summary>Matches the variables that Kubernetes and Docker's links set for a service such as raftsim-peers.</summary>
    [GeneratedRegex(@"_(SERVICE_(HOST$|PORT)|PORT($|_\d+_)|ENV_)", RegexOptions.ExplicitCapture | RegexOptions.NonBacktracking)]
    public static partial Regex ServiceLink();

    // One address may be that of anything, so the name must suggest other servers, too.
    private static bool ListsServers(string name, string value)
    {
        string letters = LettersOf(name);
        if (!Address().IsMatch(value) || OtherAddressWord().IsMatch(letters))
        {
            return false;
        }

        if (value.StartsWith('-') || value.Contains(" -", StringComparison.Ordinal))
        {
            return ServersOption().IsMatch(value);
        }

        // The underscore allows a typo in the first letter, too.
        return SecondAddress().IsMatch(value) || SecondItem().IsMatch(name) || ClusterWord().IsMatch(letters)
            || Resembles($"_{letters}", "_JOIN") || Resembles($"_{letters}", "_PEERS");
    }

    private static BootstrapInput OfName(string name)
    {
        string letters = LettersOf(name);
        if (OtherValueWord().IsMatch(letters))
        {
            return BootstrapInput.None;
        }

        if (ServersWord().IsMatch(letters) || Resembles(letters, "PEERS") || Resembles(letters, "JOIN"))
        {
            return BootstrapInput.OtherServers;
        }

        return DataWord().IsMatch(letters) || Resembles(letters, "DATADIR") ? BootstrapInput.DataDirectory : BootstrapInput.None;
    }

    private static string LettersOf(string name) => string.Concat(name.Where(char.IsAsciiLetter)).ToUpperInvariant();

    // The first letter must be right.
    private static bool Resembles(string typed, string name) =>
        typed.AsSpan().CommonPrefixLength(name) > 0 && ServerTags.IsWithinOneTypo(typed, name);

    [GeneratedRegex("^DATA($|DIR|FOLDER|PATH)", Matching, matchTimeoutMilliseconds: -1)]
    private static partial Regex DataWord();

    // Includes Nomad's retry_join and bootstrap_expect.
    [GeneratedRegex("PEER|JOIN|EXPECT|^SERVERS$", Matching, matchTimeoutMilliseconds: -1)]
    private static partial Regex ServersWord();

    // Words for other servers, also those of other products, and JOIN with a typo.
    [GeneratedRegex(
        "PEER|SEED|NODES|MEMBER|VOTER|CLUSTER|SERVERS|LEADER|CONTACT|BOOTSTRAP|DISCOVER|J[OIN]{2}",
        Matching,
        matchTimeoutMilliseconds: -1)]
    private static partial Regex ClusterWord();

    // As in JOIN_TIMEOUT, whose value is neither a server nor a directory.
    [GeneratedRegex("(TIMEOUT|DELAY|INTERVAL|PORT|VERSION)$", Matching, matchTimeoutMilliseconds: -1)]
    private static partial Regex OtherValueWord();

    // The server's own addresses, and those that are not Raft's.
    [GeneratedRegex("HTTP|RPC|BIND|LISTEN|ADVERT|OTLP|IMAGE|PROXY|ALLOWED|^ADDR(ESS)?$", Matching, matchTimeoutMilliseconds: -1)]
    private static partial Regex OtherAddressWord();

    // HOST:PORT, also in a list, but not in a URL.
    [GeneratedRegex(@"^[^/]*[\w\]]:\d{3,5}($|[,;\s])", Matching, matchTimeoutMilliseconds: -1)]
    private static partial Regex Address();

    // Docker's port mappings, such as 4646:4646, are no addresses.
    [GeneratedRegex(@":\d{3,5}[,;\s]+(?!\d+:)[^-/\s][^/\s]*:\d{3,5}", Matching, matchTimeoutMilliseconds: -1)]
    private static partial Regex SecondAddress();

    // The key of any item of an array but the first.
    [GeneratedRegex(@":[1-9]\d*($|:)", Matching, matchTimeoutMilliseconds: -1)]
    private static partial Regex SecondItem();

    [GeneratedRegex(@"-(peers|join)[=\s]", Matching, matchTimeoutMilliseconds: -1)]
    private static partial Regex ServersOption();

    [GeneratedRegex(
        @"(peers?|(wait_?to_?|retry_?)?join|bootstrap_?expect|data[-_]?(dir|folder))([-_:.]+\d+([_:]+address)?)?$",
        Matching,
        matchTimeoutMilliseconds: -1)]
    private static partial Regex TrailingKey();
}
