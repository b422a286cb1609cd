using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Http;
using RaftSim.Http.Access;

namespace RaftSim.Integration.Tests.Http.Access;

/// <summary>Tests that the requests on one connection share the lookup of a token only while its result holds.</summary>
[Deterministic]
public sealed class TokenLookupTests
{
    private const string Secret = "a-secret-of-more-than-16-characters";
    private const string Accessor = AclRecordCodec.TokenPrefix + "accessor";

    private readonly FakeTimeProvider _time = new();
    private readonly AccessOptions _options = new() { Enabled = true };
    private readonly Connection _connection = new();
    private readonly AccessControl _access;

    public TokenLookupTests() => _access = new(_options, _time);

    [Fact]
    public void A_repeated_secret_is_looked_up_once()
    {
        AccessState cluster = WithToken(expiry: null);

        Assert.Same(Identify(Secret, cluster), Identify(Secret, cluster));
    }

    [Theory]
    [InlineData(null)]
    [InlineData(" ")]
    [InlineData("A-secret-of-more-than-16-characters")]
    [InlineData("a-secret-of-more-than-16-character")]
    public void The_next_client_of_a_proxy_does_not_get_the_earlier_permissions(string? next)
    {
        AccessState cluster = WithToken(expiry: null);
        Assert.True(IsManagement(Secret, cluster));

        Assert.False(IsManagement(next, cluster));
    }

    [Fact]
    public void A_blank_token_is_not_the_anonymous_one()
    {
        Assert.Same(ClientIdentity.Anonymous, Identify(null, AccessState.None).Token);

        Assert.Null(Identify(" ", AccessState.None).Token);
    }

    [Fact]
    public void A_deleted_token_fails_at_the_next_request()
    {
        AccessState cluster = WithToken(expiry: null);
        Assert.True(IsManagement(Secret, cluster));

        Assert.False(IsManagement(Secret, cluster.Without(Accessor)));
    }

    [Fact]
    public void A_token_fails_from_its_expiration_time()
    {
        AccessState cluster = WithToken(expiry: _time.GetUtcNow().AddMinutes(1));
        Assert.True(IsManagement(Secret, cluster));

        _time.Advance(TimeSpan.FromMinutes(1));

        Assert.False(IsManagement(Secret, cluster));
    }

    [Fact]
    public void A_token_that_is_removed_from_the_settings_fails_at_the_next_request()
    {
        _options.Replace(new() { Tokens = { new() { Secret = Secret, IsManagement = true } } });
        Assert.True(IsManagement(Secret, AccessState.None));

        _options.Replace(new());

        Assert.False(IsManagement(Secret, AccessState.None));
    }

    private static AccessState WithToken(DateTimeOffset? expiry)
    {
        StoredToken token = new(AccessSettings.HashOf(Secret), "", true, [], false, default, expiry);
        return AccessState.None.With(new(Accessor, AclRecordCodec.Serialize(token), new(1), new(1)), restoreIndexOffset: 0);
    }

    private bool IsManagement(string? secret, AccessState cluster) => Identify(secret, cluster).Has(AclPermissions.Management);

    private ClientIdentity Identify(string? secret, AccessState cluster)
    {
        DefaultHttpContext context = new();
        context.Features.Set<IPersistentStateFeature>(_connection);
        context.Request.Headers["X-Nomad-Token"] = secret;
        return _access.Identify(context, cluster);
    }

    private sealed class Connection : IPersistentStateFeature
    {
        public IDictionary<object, object?> State { get; } = new Dictionary<object, object?>();
    }
}
