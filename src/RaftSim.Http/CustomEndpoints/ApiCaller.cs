using System.Security.Cryptography;
using RaftSim.Http.Access;

namespace RaftSim.Http;

/// <summary>What a policy can allow for a <c>path</c> among the <c>variables</c> of a namespace.</summary>
[Flags]
public enum PathCapabilities
{
    /// <summary>No capabilities.</summary>
    None = 0,

    /// <summary>Lists the variable. <c>read</c> implies this.</summary>
    List = 1,

    /// <summary>Reads the variable's content.</summary>
    Read = 2,

    /// <summary>Creates and updates the variable.</summary>
    Write = 4,

    /// <summary>Deletes the variable.</summary>
    Destroy = 8,
}

/// <summary>The client that sent an <see cref="ApiCall"/>, with the permissions of its token.</summary>
public sealed class ApiCaller
{
    private readonly ClientIdentity _client;

    internal ApiCaller(ClientIdentity client) => _client = client;

    /// <summary>
    /// Identifies the client's token on every server, and is the default scope of its idempotency keys. It is the accessor, or
    /// for a token from the settings a hash that does not reveal the secret. All clients without a token have the same id.
    /// </summary>
    public string TokenId => _client.Token switch
    {
        null => "",
        { Name.Length: > 0 } stored => stored.Name,
        { } configured => Convert.ToHexStringLower(SHA256.HashData(configured.Value.Hash)),
    };

    /// <summary>Whether a token identifies the client.</summary>
    internal bool HasToken =>
        !ReferenceEquals(_client, ClientIdentity.AclsDisabled) && !ReferenceEquals(_client.Token, ClientIdentity.Anonymous);

    /// <summary>Whether the client has all permissions: it has a management token, or ACLs are disabled.</summary>
    public bool IsManagement => _client.Has(AclPermissions.Management);

    /// <summary>
    /// Whether the client has all these capabilities on a path. The most specific rule of its policies applies, and among
    /// equally specific rules, <c>deny</c> wins.
    /// </summary>
    /// <param name="capabilities">The required capabilities.</param>
    /// <param name="space">The namespace, usually <c>default</c>.</param>
    /// <param name="path">The path.</param>
    public bool May(PathCapabilities capabilities, string space, string path) =>
        IsManagement || _client.Paths.CapabilitiesOf(space, path).HasFlag(capabilities);

    /// <summary>
    /// Returns the rules that <see cref="May"/> evaluates, so that a query can filter out what the client may not see. The
    /// first pattern that matches a path applies; a path without a match is denied. In a pattern, <c>*</c> matches any string.
    /// </summary>
    /// <param name="capabilities">The required capabilities.</param>
    /// <param name="space">The namespace, usually <c>default</c>.</param>
    public IEnumerable<(string Pattern, bool IsAllowed)> RulesFor(PathCapabilities capabilities, string space) =>
        IsManagement ? [("*", true)] : _client.Paths.BySpecificity(space, capabilities);
}
