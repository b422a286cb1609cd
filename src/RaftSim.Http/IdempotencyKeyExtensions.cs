using System.Globalization;
using System.Security.Claims;
using Microsoft.AspNetCore.Http;
using RaftSim.Server;

namespace RaftSim.Http;

// Invariant: two requests get the same key exactly if they have the same scope and the same value. A key is its scope, a line
// break and the value. Neither a value nor a token's id has a line break, so the kinds of scope cannot collide:
//   the id of a token, or nothing for an anonymous client
//   the same, and "\nuser" with the subjects, whose parts have their lengths before them
//   "\nscope\n" and the program's scope
// Clusters store these keys, and a retry may reach another release, so their bytes must never change.

/// <summary>Turns the header <c>Idempotency-Key</c> of a request into an <see cref="IdempotencyKey"/>.</summary>
public static class IdempotencyKeyExtensions
{
    /// <summary>
    /// Returns the request's key, or <see langword="null"/> without the header. The key is scoped by the issuer and subject of
    /// the authenticated user, and in a custom endpoint by the <see cref="ApiCaller.TokenId"/>. Anonymous clients share a scope.
    /// </summary>
    /// <param name="context">The request.</param>
    /// <exception cref="BadHttpRequestException">The header is empty, malformed or too long, or has different values.</exception>
    /// <exception cref="InvalidOperationException">
    /// An authenticated identity has no subject, or a custom endpoint has not authorized its client yet.
    /// </exception>
    public static IdempotencyKey? GetIdempotencyKey(this HttpContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        if (IdempotencyKeyHeader.Read(context.Request.Headers) is not { } value)
        {
            return null;
        }

        ApiCaller? caller = context.Features.Get<ApiCall>()?.Caller;
        return context.User.Identities.Any(static identity => identity.IsAuthenticated)
            ? KeyOf($"{(caller is { HasToken: true } ? caller.TokenId : "")}\nuser{SubjectsOf(context.User)}", value)
            : KeyOf(caller?.TokenId ?? "", value);
    }

    /// <summary>Returns the request's key in a scope of the program, or <see langword="null"/> without the header.</summary>
    /// <param name="context">The request.</param>
    /// <param name="scope">
    /// Who owns the key, such as an account for which the client may act. Every client that gets this scope shares its keys.
    /// </param>
    /// <exception cref="BadHttpRequestException">The header is empty, malformed or too long, or has different values.</exception>
    /// <exception cref="ArgumentException">The scope is <see langword="null"/> or empty.</exception>
    public static IdempotencyKey? GetIdempotencyKey(this HttpContext context, string scope)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentException.ThrowIfNullOrEmpty(scope);
        return IdempotencyKeyHeader.Read(context.Request.Headers) is { } value ? KeyOf($"\nscope\n{scope}", value) : null;
    }

    private static IdempotencyKey KeyOf(string scope, string value)
    {
        IdempotencyKey key = new($"{scope}\n{value}");
        return key.Problem() is { } problem
            ? throw IdempotencyKeyHeader.Invalid($"is too long or not Unicode: together with its scope, {problem}")
            : key;
    }

    // AddJwtBearer maps "sub" to NameIdentifier by default, and Windows has a SID. A name or an address may belong to several
    // users. Each identity needs a subject, and all count, because one of them may be shared, such as that of a gateway.
    private static string SubjectsOf(ClaimsPrincipal user) => string.Concat(user.Identities
        .Where(static identity => identity.IsAuthenticated)
        .SelectMany(SubjectsOf)
        .Distinct(StringComparer.Ordinal)
        .Order(StringComparer.Ordinal));

    private static string[] SubjectsOf(ClaimsIdentity identity)
    {
        string[] subjects =
        [
            .. identity.Claims
                .Where(static claim => claim.Type is "sub" or ClaimTypes.NameIdentifier or ClaimTypes.PrimarySid)
                .Where(static claim => claim.Value.Length > 0)
                .Select(claim => Part(IssuerOf(claim, identity)) + Part(claim.Value)),
        ];
        return subjects.Length > 0 ? subjects : throw new InvalidOperationException(
            $"the user's identity of the type {identity.AuthenticationType} has no claim sub, NameIdentifier or PrimarySid, so "
            + "its idempotency keys cannot be kept apart from those of other users: add such a claim, or pass an id of the user "
            + $"to {nameof(GetIdempotencyKey)}(scope)");

        static string Part(string text) => string.Create(CultureInfo.InvariantCulture, $"\n{text.Length}:{text}");
    }

    // All claims that a program creates have the same default issuer, but each of its schemes may number its users from 1.
    private static string IssuerOf(Claim claim, ClaimsIdentity identity) =>
        claim.Issuer is ClaimsIdentity.DefaultIssuer ? $"{claim.Issuer}\n{identity.AuthenticationType}" : claim.Issuer;
}
