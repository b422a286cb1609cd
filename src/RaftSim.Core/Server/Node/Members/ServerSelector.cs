namespace RaftSim.Server;

/// <summary>
/// Resolves operator input to a server: its id, its Raft address, or its name with or without the region. An id is never
/// ambiguous, but two servers can share a name while one replaces the other.
/// </summary>
internal sealed class ServerSelector
{
    private readonly string _text;
    private readonly ServerLabel[] _servers;
    private readonly ServerLabel[] _matches;

    /// <summary>Matches the input against the given servers.</summary>
    /// <param name="text">What the operator typed.</param>
    /// <param name="servers">The servers.</param>
    /// <param name="toRemove">
    /// Whether the server will be removed. One whose name is not known then makes every name ambiguous: it may be the
    /// predecessor of the server that has the name now.
    /// </param>
    public ServerSelector(string text, IEnumerable<ServerLabel> servers, bool toRemove = false)
    {
        _text = text;
        _servers = [.. servers];
        ServerLabel[] byId = Array.FindAll(_servers, one => text.Length > 0 && text.Equals(one.Id, StringComparison.Ordinal));
        bool isAmbiguous = toRemove && Array.Exists(_servers, one => one.HasName(text));
        _matches = byId.Length > 0
            ? byId
            : Array.FindAll(_servers, one => one.HasAddress(text) || one.HasName(text) || (isAmbiguous && one.Name.Length == 0));
    }

    /// <summary>The matching server; <see langword="null"/> if none or several match.</summary>
    public ServerLabel? Server => _matches is [var one] ? one : null;

    /// <summary>Whether no server matches.</summary>
    public bool IsUnknown => _matches.Length == 0;

    /// <summary>Why there is no <see cref="Server"/>, in one line that lists the servers to choose from.</summary>
    public string Error => (_matches, _servers) switch
    {
        (_, []) => $"{GoText.Quote(_text)}: no server is known",
        ([], _) => $"{GoText.Quote(_text)}: no such server; the servers are " + string.Join(", ", SortedNames()),
        _ => $"{GoText.Quote(_text)}: may mean several servers; use an id or an address: "
            + string.Join(", ", _matches.Select(Describe)),
    };

    /// <summary>Whether a server's name matches no other server.</summary>
    public static bool HasUniqueName(ServerLabel server, IEnumerable<ServerLabel> servers) =>
        new ServerSelector(server.Name, servers).Server == server;

    private static string LongName(ServerLabel server) => $"{server.Id} at {server.Address}";

    private static string Describe(ServerLabel server) =>
        $"{LongName(server)} ({(server.Name is "" ? "name unknown" : server.Name)})";

    private IEnumerable<string> SortedNames() =>
        _servers.Select(DisplayName).OrderBy(static name => name.Length).ThenBy(static name => name, StringComparer.Ordinal);

    private string DisplayName(ServerLabel server) => HasUniqueName(server, _servers) ? server.Name : LongName(server);
}
