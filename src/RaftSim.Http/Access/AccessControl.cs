using Microsoft.AspNetCore.Http;
using RaftSim.Http.Access.Policies;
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
    private readonly AccessLog _log = new(time);
    private volatile AccessCopy? _copy;

    /// <summary>Whether requests need a token.</summary>
    public bool IsEnabled => options.Enabled;

    private AccessSettings Settings { get => options.Replaced ?? field; } = new(options);

    /// <summary>
    /// Returns why a request with these rights must not continue; <see langword="null"/> if it has those that it needs.
    /// </summary>
    public static ErrorReply? Denial(AccessRights rights, AccessRights needed) => rights.HasFlag(needed) ? null : Refusal(rights);

    /// <summary>Returns the error for a request whose rights are not enough.</summary>
    public static ErrorReply Refusal(AccessRights rights) => rights.HasFlag(AccessRights.NotKnown)
        ? new(ServerErrorKind.NoLeader, "No cluster leader")
        : new(ServerErrorKind.Refused, "Permission denied") { Reason = ReasonCode.NotPermitted };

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

    /// <summary>
    /// Returns the rights of the sender, which are all rights if access control is off. The server's own records decide, so that
    /// a cluster without a leader still answers. A follower asks its leader before it denies a request, because the token may be
    /// new.
    /// </summary>
    /// <param name="context">The request.</param>
    /// <param name="server">The server that is asked.</param>
    /// <param name="needed">The rights that the request needs. Without any, it never waits for a leader.</param>
    /// <param name="isChange">Whether a follower also asks before it allows the request: the token may just have ended.</param>
    public async ValueTask<AccessRights> RightsOfAsync(
        HttpContext context, IOperator server, AccessRights needed = AccessRights.OperatorRead, bool isChange = false)
    {
        Func<Caller, bool>? isAllowed = needed == AccessRights.None || !IsEnabled ? null : caller => caller.Has(needed);
        return (await CallerOfAsync(context, server, isAllowed, isChange).ConfigureAwait(false)).Rights;
    }

    /// <summary>Returns the sender, in the same way as <see cref="RightsOfAsync"/> returns its rights.</summary>
    /// <param name="context">The request.</param>
    /// <param name="server">The server that is asked.</param>
    /// <param name="isAllowed">Whether a sender may make the request; <see langword="null"/> if everyone may.</param>
    /// <param name="isChange">Whether a follower also asks before it allows the request.</param>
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

    /// <summary>Returns the copy of a server's tokens and policies.</summary>
    public AccessCopy CopyOf(IOperator server) =>
        _copy is { } copy && ReferenceEquals(copy.Server, server) ? copy : _copy = new(server, time);

    /// <summary>Returns the sender of a request by the tokens and policies that were last read.</summary>
    public Caller Identify(HttpContext context) => Identify(context, _copy?.Latest.Known ?? KnownAccess.None);

    /// <summary>Returns the sender of a request by the settings and by these tokens and policies of the cluster.</summary>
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
    /// <param name="reason">Why; <see langword="null"/> if it is because of the token.</param>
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
