using System.Security.Cryptography;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftSim.Server;
using static RaftSim.Http.Access.AccessCalls;

namespace RaftSim.Http.Access;

/// <summary>Creates, reads and deletes the tokens of the cluster.</summary>
/// <param name="calls">The pipeline shared by the ACL endpoints.</param>
internal sealed class TokenApi(AccessCalls calls)
{
    private const int ExpiredMax = 100;

    private static readonly RecordWrite _deleted = new(AccessRecords.TokenDeleted, ReadOnlyMemory<byte>.Empty);

    /// <summary>Maps the routes and their required permissions.</summary>
    public void MapTo(RouteGroupBuilder group)
    {
        group.Serve("/v1/acl/bootstrap", BootstrapAsync, AccessRights.None);
        group.Serve("/v1/acl/tokens", TokensAsync, AccessRights.Management);
        group.Serve("/v1/acl/token", NewTokenAsync, AccessRights.Management);
        group.Serve("/v1/acl/token/self", OwnTokenAsync, AccessRights.Valid);
        group.Serve("/v1/acl/token/", TokenAsync, AccessRights.Valid, AccessRights.Management);
    }

    /// <summary><c>PUT</c> or <c>POST /v1/acl/bootstrap</c>: creates the first management token. This works only once.</summary>
    private Task BootstrapAsync(HttpContext context) => calls.ServeAsync(context, "PUT POST", request =>
        BodyReader.CanHaveBody(context)
            ? calls.WithBodyAsync(
                request,
                static json => new RequestFields(json, "ACLTokenBootstrapRequest").Text("BootstrapSecret").Trim(),
                secret => BootstrapAsync(request, secret.Length > 0 ? secret : NewSecret()),
                errorPrefix: "failed to decode request body: ")
            : BootstrapAsync(request, NewSecret()));

    /// <summary><c>GET /v1/acl/tokens</c>.</summary>
    private Task TokensAsync(HttpContext context) => calls.ServeAsync(context, "GET", request =>
        calls.ReadAsync(request, (known, _) => request.Query.NonEmpty("filter") is not null
            ? new(null, static () => Bad("filter is not supported: use prefix, or filter the response"))
            : new(known.TokenIndex, () =>
            {
                TokenPage page = TokenPage.Of(known.Tokens.Values, request.Query);
                context.Response.Headers["X-Nomad-NextToken"] = page.Next;
                return ApiCalls.Json(request, json => json.Array(page.Tokens, token => AccessBodies.Token(json, token, null)));
            })));

    /// <summary><c>PUT</c> or <c>POST /v1/acl/token</c>: creates a token, or changes the one that the body names.</summary>
    private Task NewTokenAsync(HttpContext context) => calls.ServeAsync(context, "PUT POST", request => PutAsync(request, null));

    /// <summary><c>GET /v1/acl/token/self</c>: the token that the request carries.</summary>
    private Task OwnTokenAsync(HttpContext context) => calls.ServeAsync(
        context,
        "GET",
        request => calls.ReadAsync(request, (_, caller) => Find(request, caller.Token!, caller)),
        isAlwaysOn: true);

    /// <summary><c>/v1/acl/token/ACCESSOR</c>. A client token may read only itself.</summary>
    private Task TokenAsync(HttpContext context) => calls.ServeAsync(context, "GET PUT POST DELETE", request =>
        (request.Method, request.NameAfter("/v1/acl/token/")) switch
        {
            (_, "") => ApiCalls.BadRequest("Missing Token Accessor"),
            ("GET", var accessor) => calls.ReadAsync(request, (known, caller) => known.Tokens.GetValueOrDefault(accessor) switch
            {
                { } token when token == caller.Token || caller.Has(AccessRights.Management) => Find(request, token, caller),
                _ when caller.Has(AccessRights.Management) =>
                    new(known.TokenIndex, static () => Answer.Error(StatusCodes.Status404NotFound, "ACL token not found")),
                _ => Denied,
            }),
            ("DELETE", var accessor) => DeleteAsync(request, accessor),
            (_, var accessor) => PutAsync(request, accessor),
        });

    // Creates a random secret that cannot be guessed. It has the form of a UUID, because clients expect that.
    private static string NewSecret()
    {
        byte[] bytes = RandomNumberGenerator.GetBytes(16);
        bytes[7] = (byte)((bytes[7] & 0x0F) | 0x40);
        bytes[8] = (byte)((bytes[8] & 0x3F) | 0x80);
        return new Guid(bytes).ToString();
    }

    private static Found Find(ApiRequest request, Stored<StoredToken> token, Caller caller)
    {
        bool isSent = token == caller.Token && token.What.Hash.Length > 0;
        string secret = isSent ? AccessControl.SecretOf(request.Context.Request.Headers) : "";
        return new(token.ModifyIndex, () => Show(request, token, secret));
    }

    private static Answer Show(ApiRequest request, Stored<StoredToken> token, string secret) =>
        ApiCalls.Json(request, json => AccessBodies.Token(json, token, secret));

    private static RecordWrite Removal(string accessor) => new(AccessRecords.TokenPrefix + accessor, null);

    private Task<Answer> BootstrapAsync(ApiRequest request, string secret)
    {
        if (!Guid.TryParse(secret, out _))
        {
            return ApiCalls.BadRequest("invalid acl token");
        }

        StoredToken token = new(AccessSettings.HashOf(secret), "Bootstrap Token", true, [], true, calls.Now, null);
        string accessor = Guid.NewGuid().ToString();
        RecordWrite[] writes =
        [
            new(ClusterRecord.FirstToken, AccessRecords.ValueOf(accessor)) { Cas = 0 },
            new(AccessRecords.TokenPrefix + accessor, AccessRecords.ValueOf(token)),
        ];
        Answer again = Bad("ACL bootstrap already done");
        return WriteAsync(request, writes, index => Show(request, new(accessor, token, index, index), secret), again);
    }

    private Task<Answer> PutAsync(ApiRequest request, string? accessor) => calls.WithBodyAsync(request, TokenRequest.Read, body =>
        accessor is not null && !string.Equals(body.Accessor, accessor, StringComparison.Ordinal)
            ? ApiCalls.BadRequest("ACL token accessor does not match request path")
            : calls.WithKnownAsync(request, isStale: body.Accessor.Length == 0, known => body.Accessor.Length == 0
                ? CreateAsync(request, body, known)
                : ChangeAsync(request, body, known)));

    // Creating a token also garbage-collects some expired ones. Otherwise a job that creates a token per run would exhaust the
    // size limit shared by all records.
    private Task<Answer> CreateAsync(ApiRequest request, TokenRequest body, KnownAccess known)
    {
        (string accessor, string secret, DateTimeOffset now) = (Guid.NewGuid().ToString(), NewSecret(), calls.Now);
        StoredToken token = body.ToToken(null, secret, now);
        RecordWrite write = new(AccessRecords.TokenPrefix + accessor, AccessRecords.ValueOf(token)) { Cas = 0 };
        IEnumerable<Stored<StoredToken>> expired = known.Expiring.TakeWhile(old => old.What.ExpirationTime <= now);
        return WriteAsync(
            request,
            [write, .. expired.Take(ExpiredMax).Select(static old => Removal(old.Name))],
            index => Show(request, new(accessor, token, index, index), secret));
    }

    private Task<Answer> ChangeAsync(ApiRequest request, TokenRequest body, KnownAccess known)
    {
        if (!known.Tokens.TryGetValue(body.Accessor, out Stored<StoredToken>? before))
        {
            return ApiCalls.BadRequest($"cannot find token {UserText.Bare(body.Accessor)}");
        }

        StoredToken token = body.ToToken(before.What, "", calls.Now);
        RecordWrite write = new(AccessRecords.TokenPrefix + before.Name, AccessRecords.ValueOf(token)) { Cas = before.Cas };
        return WriteAsync(request, [write], index => Show(request, before with { What = token, ModifyIndex = index }, ""));
    }

    // An unknown accessor is an error, so that a typo cannot silently leave the token valid.
    private Task<Answer> DeleteAsync(ApiRequest request, string accessor) =>
        calls.WithKnownAsync(request, isStale: false, known => known.Tokens.ContainsKey(accessor)
            ? WriteAsync(request, [Removal(accessor), _deleted], static _ => Done)
            : ApiCalls.BadRequest($"Cannot delete nonexistent tokens: {UserText.Bare(accessor)}"));
}
