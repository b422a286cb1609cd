using System.Net;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Http;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Tests who gets the credential of version 0.4.0, and when it is retired.</summary>
public sealed class LegacySecretTests
{
    private static readonly string _credential = Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(WebHosts.Secret)));
    private static readonly ServerAddress _member = new("Member:1");
    private static readonly ServerAddress _other = new("other:1");

    private readonly FakeTimeProvider _time = new();

    private ServerStatus _status = new() { Configuration = new([new(new("m"), _member, default, Suffrage.Voter, default)]) };

    [Theory]
    [InlineData(Engines.Builtin)]
    [InlineData(Engines.DotNext)]
    public async Task An_upgraded_cluster_neither_accepts_nor_sends_it_even_after_a_restart(string engine)
    {
        await using WebHosts hosts = new(engine: engine, usesDisk: true);
        await hosts.StartAsync(0);
        Assert.Equal(HttpStatusCode.SwitchingProtocols, await PresentAsync(hosts, 0));
        await hosts.StartAllAsync();
        await Wait.UntilAsync(() => Enumerable.Range(0, 3)
            .All(server => File.Exists(Path.Combine(hosts.DirectoryOf(server), "websocket-upgraded"))));
        AssertEach(
            await Task.WhenAll(Enumerable.Range(0, 3).Select(server => PresentAsync(hosts, server))),
            static status => Assert.Equal(HttpStatusCode.Forbidden, status));

        await hosts.StabilizeAsync();
        await Task.WhenAll(Enumerable.Range(0, 3).Select(hosts.StopAsync));
        await using WebListener successor = await WebListener.StartAsync(hosts.PortOf(1));
        await hosts.StartAsync(0);

        Assert.Equal(HttpStatusCode.Forbidden, await PresentAsync(hosts, 0));
        await hosts.Log.LineWithAsync($"ws://{hosts.AddressOf(1)}/raft responds with status 403");
        for (int request = 0; request < 5; request++)
        {
            Assert.DoesNotContain(WebSocketHeaders.LegacySecret, (await successor.NextRequestAsync()).Keys);
        }
    }

    [Fact]
    public async Task An_empty_server_sends_it_to_an_old_peer_but_not_to_an_address_from_a_join_request()
    {
        await using WebHosts hosts = new(servers: 2);
        await using WebListener peer = await WebListener.StartAsync(hosts.PortOf(1));
        await using WebListener joined = await WebListener.StartAsync(hosts.PortOf(2));
        await hosts.StartAsync(0);
        HeaderDictionary fallback =
            await Wait.UntilAsync(peer.NextRequestAsync, static headers => headers.ContainsKey(WebSocketHeaders.LegacySecret));
        Assert.Equal(_credential, fallback[WebSocketHeaders.LegacySecret]);

        _ = hosts.ServerOf(0).RequestAsync(new JoinRequest([hosts.AddressOf(2)]));

        for (int request = 0; request < 3; request++)
        {
            Assert.DoesNotContain(WebSocketHeaders.LegacySecret, (await joined.NextRequestAsync()).Keys);
        }
    }

    [Fact]
    public async Task A_secret_in_Secrets_has_no_such_credential()
    {
        await using WebHosts hosts = new();
        await hosts.StartAsync(0, new() { WebSockets = static options => options.Secrets.Add(WebHosts.Secret) });

        Assert.Equal(HttpStatusCode.Forbidden, await PresentAsync(hosts, 0));
    }

    [Fact]
    public void A_member_may_have_it_until_it_is_upgraded_and_again_after_a_downgrade()
    {
        LegacySecretPolicy policy = NewPolicy();
        Assert.Equal((true, false), (policy.TryFallBackAfterRefusal(_member), policy.IsNeededBy(_member)));

        policy.RecordUpgradedPeer(new(new("member:1"), default, refusesLegacySecret: false));
        Assert.False(policy.TryFallBackAfterRefusal(_member));

        policy.RecordLegacyConnection(_member, isOpen: true);
        policy.RecordLegacyConnection(_member, isOpen: false);
        Assert.True(policy.IsNeededBy(_member));

        _status = _status with { Configuration = new([new(new("o"), _other, default, Suffrage.Voter, default)]) };
        Assert.Equal((false, false), (policy.TryFallBackAfterRefusal(_member), policy.IsNeededBy(_member)));
    }

    [Fact]
    public void Another_server_may_have_it_only_while_it_presents_it_or_is_named_as_the_missing_leader()
    {
        LegacySecretPolicy policy = NewPolicy();
        policy.RecordLegacyConnection(_other, isOpen: true);
        Assert.True(policy.TryFallBackAfterRefusal(_other));
        policy.RecordLegacyConnection(_other, isOpen: false);
        Assert.False(policy.TryFallBackAfterRefusal(_other));

        policy.RecordLeader(_other);
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.False(policy.TryFallBackAfterRefusal(_other));

        policy.RecordLeader(_other);
        Assert.True(policy.TryFallBackAfterRefusal(_other));
        _status = _status with { Leader = new("m") };
        Assert.False(policy.TryFallBackAfterRefusal(_other));
    }

    [Fact]
    public void Only_a_member_can_report_that_it_is_retired()
    {
        LegacySecretPolicy policy = NewPolicy();

        policy.RecordUpgradedPeer(new(_other, default, refusesLegacySecret: true));
        Assert.False(policy.Retired.IsCancellationRequested);

        policy.RecordUpgradedPeer(new(_member, default, refusesLegacySecret: true));
        Assert.True(policy.Retired.IsCancellationRequested);
    }

    private static async Task<HttpStatusCode> PresentAsync(WebHosts hosts, int server) =>
        (await hosts.UpgradeAsync(server, WebSocketHeaders.LegacySecret, _credential)).Status;

    private LegacySecretPolicy NewPolicy() => new(new() { SystemTime = _time }, () => _status, NullLogger.Instance);
}
