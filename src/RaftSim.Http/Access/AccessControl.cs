using Microsoft.AspNetCore.Http;
using RaftSim.Http.Access.Policies;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http.Access;

/// <summary>
/// Resolves a client's permissions from the tokens and policies in the local settings and in the cluster. Source: Nomad HTTP
/// API, "Authentication".
/// </summary>
/// <param name="options">The settings.</param>
/// <param name="time">The clock for token expiration.</param>
internal sealed class AccessControl(AccessOptions options, TimeProvider time)
{
    private readonly AccessLog _log = new(time);
    private volatile AccessCopy? _copy;

    /// <summary>Whether requests need a token.</summary>
    public bool IsEnabled => options.Enabled;

    private AccessSettings Settings { get => options.Replaced ?? field; } = new(options);

    /// <summary>Returns the error if a required permission is missing; otherwise <see langword="null"/>.</summary>
    public static ErrorReply? Denial(AccessRights rights, AccessRights needed) => rights.HasFlag(needed) ? null : Refusal(rights);

    /// <summary>Returns the error for a request with insufficient permissions.</summary>
    public static ErrorReply Refusal(AccessRights rights) => rights.HasFlag(AccessRights.NotKnown)
        ? new(ServerErrorKind.NoLeader, "No cluster leader")
        : new(ServerErrorKind.Refused, "Permission denied") { Reason = ReasonCode.NotPermitted };

    /// <summary>Returns the secret of the token in a request, or an empty string if it has no token.</summary>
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

    /// <summary>
    /// Returns the client's permissions; all of them if ACLs are disabled. Uses the server's local records, so that it works
    /// without a leader. A follower checks with its leader before denying a request, because the token may be new.
    /// </summary>
    /// <param name="context">The request.</param>
    /// <param name="server">The server that handles the request.</param>
    /// <param name="needed">The required permissions. If there are none, it never waits for a leader.</param>
    /// <param name="isChange">
    /// Whether a follower also checks with the leader before allowing the request, because the token may just have been
    /// revoked.
    /// </param>
    public async ValueTask<AccessRights> RightsOfAsync(
        HttpContext context, IOperator server, AccessRights needed = AccessRights.OperatorRead, bool isChange = false)
    {
        Func<Caller, bool>? isAllowed = needed == AccessRights.None || !IsEnabled ? null : caller => caller.Has(needed);
        return (await CallerOfAsync(context, server, isAllowed, isChange).ConfigureAwait(false)).Rights;
    }

    /// <summary>Identifies the client, in the same way as <see cref="RightsOfAsync"/>.</summary>
    /// <param name="context">The request.</param>
    /// <param name="server">The server that handles the request.</param>
    /// <param name="isAllowed">Whether a client may make the request; <see langword="null"/> if every client may.</param>
    /// <param name="isChange">Whether a follower also checks with the leader before allowing the request.</param>
    public async ValueTask<Caller> CallerOfAsync(
        HttpContext context, IOperator server, Func<Caller, bool>? isAllowed, bool isChange)
    {
        if (Identify(context, KnownAccess.None) is { Rights: AccessRights.All } manager)
        {
            return manager;
        }

        AccessCopy copy = CopyOf(server);
        await copy.UpdateAsync(isStale: true, context.RequestAborted).ConfigureAwait(false);
        RecordCopy<KnownAccess> own = copy.Latest;
        Caller caller = Identify(context, own.Known);
        bool isBehind = server is ServerHost { Status.IsBehind: true } or LocalServer { Status.IsBehind: true };
        if (isAllowed is null || (own.IsEnough(isAllowed: true, isChange || isBehind) && isAllowed(caller)))
        {
            return caller;
        }

        await copy.CatchUpAsync(context.RequestAborted).ConfigureAwait(false);
        return copy.Latest is { IsComplete: true } latest ? Identify(context, latest.Known) : new(null, AccessRights.NotKnown);
    }

    /// <summary>Returns the cache of a server's tokens and policies.</summary>
    public AccessCopy CopyOf(IOperator server) =>
        _copy is { } copy && ReferenceEquals(copy.Server, server) ? copy : _copy = new(server, time);

    /// <summary>Identifies the client from the cached tokens and policies.</summary>
    public Caller Identify(HttpContext context) => Identify(context, _copy?.Latest.Known ?? KnownAccess.None);

    /// <summary>Identifies the client from the local settings and the given ACL state of the cluster.</summary>
    public Caller Identify(HttpContext context, KnownAccess cluster)
    {
        if (!options.Enabled)
        {
            return Caller.Unchecked;
        }

        AccessSettings settings = Settings;
        foreach (string problem in settings.TakeWarnings())
        {
            AccessLog.Outdated(context, problem);
        }

        Stored<StoredToken>? token = Find(SecretOf(context.Request.Headers), settings, cluster);
        if (token is null || token.What.ExpirationTime <= time.GetUtcNow())
        {
            return new(token, AccessRights.None);
        }

        PolicyRules rules = default;
        foreach (string name in token.What.Policies)
        {
            rules = rules.With(settings.Policies.GetValueOrDefault(name)).With(cluster.Rules.GetValueOrDefault(name));
        }

        return new(token, token.What.IsManagement ? AccessRights.All : rules.Rights | AccessRights.Valid)
        {
            Paths = token.What.Policies.SelectMany(name =>
                settings.Paths.GetValueOrDefault(name, []).Concat(cluster.Paths.GetValueOrDefault(name, []))),
        };
    }

    /// <summary>Logs that a request was denied.</summary>
    /// <param name="context">The request.</param>
    /// <param name="reason">The reason; <see langword="null"/> if the token is the cause.</param>
    public void LogDenial(HttpContext context, string? reason = null) =>
        _log.Denied(context, reason ?? Identify(context).Describe());

    private static Stored<StoredToken>? Find(string secret, AccessSettings settings, KnownAccess cluster)
    {
        if (secret.Length == 0)
        {
            return Caller.Anonymous;
        }

        byte[] hash = AccessSettings.HashOf(secret);
        return cluster.Find(hash) ?? settings.Find(hash);
    }
}
