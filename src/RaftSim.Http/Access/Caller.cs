using RaftSim.Http.Access.Policies;

namespace RaftSim.Http.Access;

/// <summary>The sender of a request.</summary>
/// <param name="Token">The token that it has sent, which may have expired; <see langword="null"/> for an unknown one.</param>
/// <param name="Rights">Its rights.</param>
internal sealed record Caller(Stored<StoredToken>? Token, AccessRights Rights)
{
    /// <summary>The token of requests that have none.</summary>
    public static Stored<StoredToken> Anonymous { get; } = new(
        "anonymous", new([], "Anonymous Token", false, [AccessSettings.Anonymous], false, default, null));

    /// <summary>Every sender while access control is off.</summary>
    public static Caller Unchecked { get; } = new(
        new("acls-disabled", new([], "ACLs disabled token", false, [], false, default, null)), AccessRights.All);

    /// <summary>The rules of its policies for the paths of variables.</summary>
    public IEnumerable<PathRule> Paths { get; init; } = [];

    /// <summary>Whether the sender has all of these rights.</summary>
    public bool Has(AccessRights needed) => (Rights & needed) == needed;

    /// <summary>Describes the sender for the log, without a secret.</summary>
    public string Describe() => Token switch
    {
        null => "its token is unknown",
        _ when ReferenceEquals(Token, Anonymous) => "it has no token",
        _ => $"its token {UserText.Shown(Token.What.Name)} ({(Token.Name.Length > 0 ? Token.Name : "from the settings")}) "
            + (Has(AccessRights.Valid) ? "lacks the permission" : "has expired"),
    };
}
