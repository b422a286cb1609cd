using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using RaftSim.Http.Access.Policies;

namespace RaftSim.Http.Access;

/// <summary>
/// Whom a secret identifies, in one version of the local settings and of the cluster's tokens and policies. The result depends on
/// nothing else, so a connection keeps its latest lookup. A token's expiry is left to the caller.
/// </summary>
internal sealed class TokenLookup
{
    private readonly AccessSettings _settings;
    private readonly AccessState _cluster;
    private string? _secret;

    private TokenLookup(string? secret, AccessSettings settings, AccessState cluster)
    {
        _secret = secret;
        _settings = settings;
        _cluster = cluster;

        // The settings may have the hash of an empty text.
        byte[]? hash = secret is { Length: > 0 } ? AccessSettings.HashOf(secret) : null;
        Stored<StoredToken>? local = hash is null ? null : settings.Find(hash);
        Stored<StoredToken>? stored = hash is null ? null : cluster.Find(hash);
        LocalManagement = local is { Value.IsManagement: true } ? new(local, AclPermissions.All) : null;
        Client = IdentityOf(secret is null ? ClientIdentity.Anonymous : stored ?? local);
    }

    /// <summary>The client, if the local settings have the secret as a management token.</summary>
    public ClientIdentity? LocalManagement { get; }

    /// <summary>The client. A token of the cluster comes before one of the settings.</summary>
    public ClientIdentity Client { get; }

    /// <summary>Looks up the secret of a request, or returns the equal lookup of an earlier request on its connection.</summary>
    public static TokenLookup Of(HttpContext context, AccessSettings settings, AccessState cluster)
    {
        string? secret = AccessControl.SecretOf(context.Request.Headers);
        StrongBox<TokenLookup?>? latest = LatestOf(context);
        if (latest?.Value is { } earlier && earlier.IsFor(secret, settings, cluster))
        {
            // The further checks of this request then compare only references.
            earlier._secret = secret;
            return earlier;
        }

        TokenLookup lookup = new(secret, settings, cluster);
        latest?.Value = lookup;
        return lookup;
    }

    // Kestrel passes this state on to later requests, and never to two at once.
    private static StrongBox<TokenLookup?>? LatestOf(HttpContext context)
    {
        if (context.Features.Get<IPersistentStateFeature>()?.State is not { } state)
        {
            return null;
        }

        if (!state.TryGetValue(typeof(TokenLookup), out object? latest))
        {
            latest = new StrongBox<TokenLookup?>();
            state[typeof(TokenLookup)] = latest;
        }

        return (StrongBox<TokenLookup?>?)latest;
    }

    // The clients of a proxy share a connection, so the time of the comparison must not reveal the earlier secret.
    private static bool AreEqual(string? one, string? other) => ReferenceEquals(one, other)
        || (one is not null && other is not null && CryptographicOperations.FixedTimeEquals(
            MemoryMarshal.AsBytes(one.AsSpan()), MemoryMarshal.AsBytes(other.AsSpan())));

    private bool IsFor(string? secret, AccessSettings settings, AccessState cluster) =>
        ReferenceEquals(settings, _settings) && ReferenceEquals(cluster, _cluster) && AreEqual(secret, _secret);

    private ClientIdentity IdentityOf(Stored<StoredToken>? token)
    {
        if (token is null)
        {
            return new(null, AclPermissions.None);
        }

        PolicyRules rules = default;
        List<PathRuleIndex?> paths = [];
        foreach (string name in token.Value.Policies.Distinct(StringComparer.Ordinal))
        {
            rules = rules.With(_settings.Policies.GetValueOrDefault(name)).With(_cluster.Rules.GetValueOrDefault(name));
            paths.AddRange(_settings.Paths.GetValueOrDefault(name), _cluster.Paths.GetValueOrDefault(name));
        }

        return new(token, token.Value.IsManagement ? AclPermissions.All : rules.Effective | AclPermissions.Valid)
        {
            Paths = new([.. paths.OfType<PathRuleIndex>()]),
        };
    }
}
