using System.Security.Claims;
using Microsoft.AspNetCore.Http;
using RaftSim.Http;
using RaftSim.Http.Access;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests how the header <c>Idempotency-Key</c> becomes a key. Source: docs/guides/LIBRARY.md.</summary>
[Deterministic]
[TestGroup(TestGroup.CpuBound)]
public sealed class IdempotencyKeyHeaderTests
{
    [Theory]
    [InlineData("a b", "a b")]
    [InlineData("k", "k", "k")]
    [InlineData("k", "k, k,\tk", "k")]
    [InlineData("a\"b", "a\"b, a\"b")]
    [InlineData("\"a,b\"", "\"a,b\", \"a,b\"")]
    [InlineData("\"a\\\",b\\\\\";p=1", "\"a\\\",b\\\\\";p=1,\"a\\\",b\\\\\";p=1")]
    public void Equal_values_count_as_one(string value, params string[] lines) =>
        Assert.Equal(new IdempotencyKey($"\n{value}"), Request(lines).GetIdempotencyKey());

    [Theory]
    [InlineData("different values", "a", "b")]
    [InlineData("different values", "a,A")]
    [InlineData("different values", "a,")]
    [InlineData("different values", "\"a\", a")]
    [InlineData("is empty", "")]
    [InlineData("is empty", " , ")]
    [InlineData("is empty", "\"\"")]
    [InlineData("closing quote", "\"a\\\"")]
    [InlineData("line break", "a\nb")]
    public void A_header_without_one_value_gets_400(string reason, params string[] lines)
    {
        BadHttpRequestException refusal = Assert.Throws<BadHttpRequestException>(() => Request(lines).GetIdempotencyKey("s"));

        Assert.Equal(400, refusal.StatusCode);
        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Any_header_gets_400_or_has_the_key_of_its_repetition() => new Fuzz(BytesPerByte: 200, FixedBytes: 100_000).Texts(
        ["fee-2027, fee-2027", "\"a,\\\"b\";p=1"], static line =>
        {
            IdempotencyKey? key;
            try
            {
                key = Request([line]).GetIdempotencyKey();
            }
            catch (BadHttpRequestException e)
            {
                return e.Message;
            }

            Assert.Equal(key, Request([$"{line}, {line}", line]).GetIdempotencyKey());
            return null;
        });

    [Fact]
    public void A_key_is_never_truncated()
    {
        Assert.NotNull(Request([new('k', Limits.IdempotencyKeyBytesMax - 1)]).GetIdempotencyKey());
        Assert.Throws<BadHttpRequestException>(() => Request([new('k', Limits.IdempotencyKeyBytesMax)]).GetIdempotencyKey());
    }

    [Fact]
    public void A_request_without_the_header_has_no_key()
    {
        DefaultHttpContext context = new() { User = new(new ClaimsIdentity("Bearer")) };

        Assert.Null(context.GetIdempotencyKey());
        Assert.Null(context.GetIdempotencyKey("s"));
    }

    [Fact]
    public void No_two_scopes_share_a_key()
    {
        string[] ofUsers =
        [
            KeyOf(),
            KeyOf(User("a", "b")),
            KeyOf(User("a", "c")),
            KeyOf(User("c", "b")),
            KeyOf(User("a", "b"), User("a", "c")),
            KeyOf(User("a\n1:b\n1:a", "c")),
            KeyOf(User("a", "b\n1:a\n1:c")),
            KeyOf(User(null, "1", scheme: "Cookies")),
            KeyOf(User(null, "1", scheme: "ApiKey")),
            KeyOf(User("AD AUTHORITY", "S-1-5-21-1", ClaimTypes.PrimarySid)),
        ];
        IEnumerable<string> scopes = ofUsers.Select(static key => key[..^2]).Where(static scope => scope.Length > 0);

        Assert.Distinct([.. ofUsers, .. scopes.Select(static scope => Request(["k"]).GetIdempotencyKey(scope)!.Value)]);
    }

    // A retry may come with another token or cookie, or reach another release.
    [Fact]
    public void A_scope_has_fixed_bytes_whatever_else_the_user_has()
    {
        ClaimsIdentity other = User("idp", "ann", "sub", "Cookies");
        other.AddClaims([new("jti", "2"), new(ClaimTypes.Name, "Ann"), new(ClaimTypes.NameIdentifier, "ann", null, "idp")]);

        Assert.Equal("\nuser\n3:idp\n3:ann\nk", KeyOf(User("idp", "ann")));
        Assert.Equal("\nuser\n3:idp\n3:ann\nk", KeyOf(User("idp", "bob", scheme: null), other));
        Assert.Equal("\nscope\nshop\nk", Request(["k"], other).GetIdempotencyKey("shop")!.Value);
    }

    [Theory]
    [InlineData(ClaimTypes.Name, "Ann")]
    [InlineData(ClaimTypes.X500DistinguishedName, "CN=localhost")]
    [InlineData("sub", "")]
    public void An_authenticated_user_without_a_scope_fails(string type, string value)
    {
        HttpContext context = Request(["k"], User("idp", value, type));

        Assert.Throws<InvalidOperationException>(() => context.GetIdempotencyKey());
        Assert.Throws<InvalidOperationException>(() => KeyOf(User("idp", "gateway"), User("idp", value, type)));
        Assert.Throws<ArgumentException>(() => context.GetIdempotencyKey(""));
        Assert.Throws<ArgumentNullException>(() => context.GetIdempotencyKey(null!));
        Assert.NotNull(context.GetIdempotencyKey("ann"));
    }

    [Fact]
    public async Task A_custom_endpoint_scopes_a_key_by_its_token_and_its_user()
    {
        ApiCaller? caller = null;
        string[] keys =
        [
            await KeyInEndpointAsync("first-secret-of-the-settings"),
            await KeyInEndpointAsync("first-secret-of-the-settings", User("idp", "ann")),
            await KeyInEndpointAsync("first-secret-of-the-settings", User("idp", "bob")),
            await KeyInEndpointAsync("other-secret-of-the-settings", User("idp", "bob")),
            await KeyInEndpointAsync("other-secret-of-the-settings"),
        ];

        Assert.Distinct(keys);
        Assert.Equal($"{caller!.TokenId}\nk", keys[^1]);
        Assert.Equal("acls-disabled\nk", await KeyInEndpointAsync(null));
        Assert.Equal(KeyOf(User("idp", "ann")), await KeyInEndpointAsync(null, User("idp", "ann")));

        async Task<string> KeyInEndpointAsync(string? secret, params ClaimsIdentity[] identities)
        {
            OperatorApiOptions options = new() { Access = { Enabled = secret is not null } };
            HttpContext context = Request(["k"], identities);
            if (secret is not null)
            {
                options.Access.Tokens.Add(new() { Secret = secret, IsManagement = true });
                context.Request.Headers["X-Nomad-Token"] = secret;
            }

            ApiPipeline api = new(null, new(options), new AccessControl(options.Access, TimeProvider.System));
            ApiCall call = new(new(context, new FakeOperator(), AclPermissions.All), "", new(api, new(options.Limits)));
            Assert.Throws<InvalidOperationException>(() => context.GetIdempotencyKey());
            caller = await call.AuthorizeAsync(static _ => true);
            return context.GetIdempotencyKey()!.Value;
        }
    }

    [Fact]
    public void A_command_that_was_already_applied_has_a_status_of_success()
    {
        RaftRequestException repeat = new(RaftRequestError.AlreadyApplied, "");

        Assert.Equal((208, false), (repeat.HttpStatus, repeat.IsTransient));
    }

    private static ClaimsIdentity User(
        string? issuer, string subject, string type = ClaimTypes.NameIdentifier, string? scheme = "Bearer") =>
        new([new Claim(type, subject, null, issuer)], scheme);

    private static string KeyOf(params ClaimsIdentity[] identities) => Request(["k"], identities).GetIdempotencyKey()!.Value;

    private static DefaultHttpContext Request(string[] lines, params ClaimsIdentity[] identities)
    {
        DefaultHttpContext context = new() { User = new(identities) };
        context.Request.Headers["Idempotency-Key"] = lines;
        return context;
    }
}
