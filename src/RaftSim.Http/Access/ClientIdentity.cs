using RaftSim.Http.Access.Policies;

namespace RaftSim.Http.Access;

/// <summary>The client that sent a request: its token and permissions.</summary>
/// <param name="Token">The token that it has sent, which may have expired; <see langword="null"/> for an unknown one.</param>
/// <param name="Permissions">Its permissions.</param>
internal sealed record ClientIdentity(Stored<StoredToken>? Token, AclPermissions Permissions)
{
    /// <summary>The anonymous token, used for requests without a token.</summary>
    public static Stored<StoredToken> Anonymous { get; } = new(
        "anonymous", new([], "Anonymous Token", false, [AccessSettings.Anonymous], false, default, null));

    /// <summary>The identity of every client while ACLs are disabled.</summary>
    public static ClientIdentity AclsDisabled { get; } = new(
        new("acls-disabled", new([], "ACLs disabled token", false, [], false, default, null)), AclPermissions.All);

    /// <summary>What its policies allow for variable paths.</summary>
    public PathPermissions Paths { get; init; } = PathPermissions.None;

    /// <summary>Whether the client has all of these permissions.</summary>
    public bool Has(AclPermissions required) => (Permissions & required) == required;

    /// <summary>Describes the client for the log, without a secret.</summary>
    public string Describe() => Token switch
    {
        null => "its token is unknown",
        _ when ReferenceEquals(Token, Anonymous) => "it has no token",
        _ => $"its token {UserText.Quote(Token.Value.Name)} ({(Token.Name.Length > 0 ? Token.Name : "from the settings")}) "
            + (Has(AclPermissions.Valid) ? "lacks the permission" : "has expired"),
    };
}
