using System.Security.Cryptography;
using Microsoft.AspNetCore.Http;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http.Access;

/// <summary>
/// Determines the rights of a request's sender from the tokens and policies of the settings and of the cluster. Source:
/// Nomad, "Authentication" of its HTTP API.
/// </summary>
/// <param name="options">The settings.</param>
/// <param name="time">The clock by which tokens expire.</param>
internal sealed class AccessControl(AccessOptions options, TimeProvider time)
{
    private readonly AccessSettings _settings = new(options);
    private KnownAccess _known = KnownAccess.None;

    /// <summary>Whether requests need a token.</summary>
    public bool IsEnabled => options.Enabled;

    private AccessSettings Settings => options.Replaced ?? _settings;

    /// <summary>Returns the rights of the sender, which are all rights if access control is off.</summary>
    /// <param name="context">The request.</param>
    /// <param name="server">The server that is asked.</param>
    /// <param name="needsNone">Whether anybody may make the request, so that it must not wait for a leader.</param>
    public async ValueTask<AccessRights> RightsOfAsync(HttpContext context, IOperator server, bool needsNone = false)
    {
        if (!options.Enabled)
        {
            return AccessRights.All;
        }

        string secret = SecretOf(context.Request.Headers);
        byte[] hash = AccessSettings.HashOf(secret);
        KnownToken? own = secret.Length == 0 ? null : Find(hash, Settings.Tokens);
        if (own is { IsManagement: true } && !HasExpired(own))
        {
            return AccessRights.All;
        }

        if (await AskAsync(server, needsNone, context.RequestAborted).ConfigureAwait(false) is not { } cluster)
        {
            return AccessRights.NotKnown;
        }

        if (secret.Length == 0)
        {
            return RightsOf([AccessSettings.Anonymous], cluster);
        }

        KnownToken? token = Find(hash, cluster.Tokens) ?? own;
        if (token is null || HasExpired(token))
        {
            return AccessRights.None;
        }

        return token.IsManagement ? AccessRights.All : RightsOf(token.Policies, cluster);
    }

    /// <summary>
    /// Returns why a request with these rights must not continue; <see langword="null"/> if it has those that it needs.
    /// </summary>
    public static ErrorReply? Denial(AccessRights rights, AccessRights needed)
    {
        if (rights.HasFlag(needed))
        {
            return null;
        }

        return rights.HasFlag(AccessRights.NotKnown)
            ? new(ServerErrorKind.NoLeader, "No cluster leader")
            : new(ServerErrorKind.Refused, "Permission denied") { Reason = ReasonCode.NotPermitted };
    }

    private bool HasExpired(KnownToken token) => token.ExpirationTime <= time.GetUtcNow();

    /// <summary>Returns the secret of the token in a request, or an empty text if it has no token.</summary>
    public static string SecretOf(IHeaderDictionary headers)
    {
        string token = headers["X-Nomad-Token"].ToString().Trim();
        if (token.Length > 0)
        {
            return token;
        }

        // An Authorization header with another scheme counts as no token.
        string[] words = headers.Authorization.ToString().Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return words.Length > 1 && string.Equals(words[0], "Bearer", StringComparison.OrdinalIgnoreCase) ? words[1] : "";
    }

    // Uses the records of the queried server, so that a cluster without a leader still answers. Reads them again only if they
    // have changed. The first time it asks the leader: after a restart, a server has only those of its last snapshot until it
    // learns what is committed. Returns null if there is no answer then.
    private async ValueTask<KnownAccess?> AskAsync(IOperator server, bool needsNone, CancellationToken cancellation)
    {
        KnownAccess known = _known;
        bool isKnown = ReferenceEquals(known.Server, server);

        // The server publishes this index before it answers the caller that wrote the records. So most requests need no answer
        // of the server's loop.
        if (isKnown && server is ServerHost { Status: { IsStarted: true } status } && status.RecordsIndex <= known.Index)
        {
            return known;
        }

        GetRecordsRequest request = new(AccessRecords.Prefix, Stale: isKnown || needsNone)
        {
            Known = isKnown ? known.Index : LogIndex.Zero,
        };
        if (await server.RequestAsync(request, cancellation).ConfigureAwait(false) is not RecordsReply reply)
        {
            return isKnown ? known : null;
        }

        if (reply.Records is not { } records || (isKnown && reply.Index <= known.Index))
        {
            return known;
        }

        known = KnownAccess.Of(server, reply.Index, records);
        _known = request.Stale && !isKnown ? _known : known;
        return known;
    }

    private AccessRights RightsOf(IEnumerable<string> policies, KnownAccess cluster)
    {
        PolicyRules rules = default;
        foreach (string name in policies)
        {
            rules = rules.With(Settings.Policies.GetValueOrDefault(name)).With(cluster.Policies.GetValueOrDefault(name));
        }

        return rules.Rights;
    }

    // Compares all tokens, each in constant time, so that the duration reveals nothing about any of them.
    private static KnownToken? Find(byte[] hash, IEnumerable<KnownToken> tokens)
    {
        KnownToken? found = null;
        foreach (KnownToken token in tokens)
        {
            found = CryptographicOperations.FixedTimeEquals(token.Hash, hash) ? token : found;
        }

        return found;
    }

    // The tokens and policies of a cluster, which are read once after each change.
    private sealed record KnownAccess(
        IOperator? Server, LogIndex Index, IReadOnlyDictionary<string, PolicyRules> Policies, IReadOnlyList<KnownToken> Tokens)
    {
        public static readonly KnownAccess None = Of(null, LogIndex.Zero, []);

        public static KnownAccess Of(IOperator? server, LogIndex index, IReadOnlyList<ClusterRecord> records) => new(
            server,
            index,
            AccessRecords.Policies(records).ToDictionary(
                static policy => policy.Name, static policy => PolicyRules.Read(policy.What.Rules), StringComparer.Ordinal),
            [
                .. AccessRecords.Tokens(records).Select(static token => new KnownToken(
                    token.What.Hash, token.What.IsManagement, token.What.Policies, token.What.ExpirationTime)),
            ]);
    }
}
