using Microsoft.Extensions.Time.Testing;
using RaftSim.Client;
using RaftSim.Integration.Tests.Cli;
using static RaftSim.Integration.Tests.Cli.ScriptedServer;

namespace RaftSim.Integration.Tests.Client;

/// <summary>Tests that a lock believes only a reply about itself, and repeats no write that may have been applied.</summary>
public sealed class LockReplyTests
{
    private const string Missing = "404 variable not found";
    private const string NotLocked = "409 variable doesn't hold a lock";

    private static readonly LockOptions _terms = new() { Ttl = TimeSpan.FromMinutes(100) };
    private static readonly Dictionary<string, string> _items = new(StringComparer.Ordinal) { ["k"] = "v" };

    public static TheoryData<string> ForeignReplies =>
        ["200 <html>Sign in</html>", "200 ", "200 {}", """200 {"Path":"b","ModifyIndex":7,"Lock":{"ID":"other"}}"""];

    [Theory]
    [MemberData(nameof(ForeignReplies))]
    public async Task A_foreign_reply_renews_no_lock(string reply)
    {
        FakeTimeProvider time = new();
        await using ScriptedServer server = await StartAsync(Missing, Success, Success, reply, NotLocked);
        using ClusterClient client = new(new ClusterClientOptions { Address = $"{server.Url},{server.Url}", Time = time });
        await using VariableLock held = await client.LockAsync("a", _terms);
        TaskCompletionSource lost = new();
        await using CancellationTokenRegistration listener = held.Lost.Register(lost.SetResult);

        time.Advance(_terms.Ttl / 5);

        await lost.Task.DefaultTimeout();
        Assert.Equal(_terms.Ttl * 0.8, held.Claim.Remaining(1));
    }

    [Theory]
    [MemberData(nameof(ForeignReplies))]
    public async Task A_foreign_reply_grants_no_lock(string reply)
    {
        await using ScriptedServer server = await StartAsync(Missing, reply, Success, Missing, Success, reply, Success);
        using ClusterClient client = new(new ClusterClientOptions { Address = server.Url, RetryTime = default });
        Task AcquireAsync() => client.TryLockAsync("a", options: _terms);

        ClusterException atAcquisition = await Assert.ThrowsAsync<ClusterException>(AcquireAsync);
        ClusterException atRenewal = await Assert.ThrowsAsync<ClusterException>(AcquireAsync);

        Assert.Contains("did not respond like a RaftSim server", atAcquisition.Message, StringComparison.Ordinal);
        Assert.Equal(atAcquisition.Message, atRenewal.Message);
        Assert.Equal("acquire release acquire renew release", OperationsOf(server));
    }

    [Theory]
    [MemberData(nameof(ForeignReplies))]
    public async Task A_foreign_reply_confirms_no_write_and_no_release(string reply)
    {
        List<string> log = [];
        await using ScriptedServer server = await StartAsync(Missing, Success, Success, Success, reply, reply);
        using ClusterClient client = new(new ClusterClientOptions { Address = server.Url, Log = log.Add, RetryTime = default });

        await using (VariableLock held = await client.LockAsync("a", _terms))
        {
            await Assert.ThrowsAsync<ClusterException>(() => held.PutAsync(_items));
        }

        Assert.StartsWith("The lock was not released", Assert.Single(log), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("504 ", ClusterErrorKind.OutcomeUnknown, "renew acquire")]
    [InlineData("500 No cluster leader", null, "renew acquire acquire")]
    [InlineData("409 {}", null, "renew acquire renew acquire")]
    public async Task A_holders_write_is_repeated_only_if_it_was_not_applied(string reply, ClusterErrorKind? kind, string sent)
    {
        int writes = 0;
        await using ScriptedServer server = await StartAsync(
            request => request.Contains("keep-items=false&lock-cas=7 ", StringComparison.Ordinal) && ++writes == 1
                ? reply
                : Success);
        using ClusterClient client = new(new ClusterClientOptions { Address = server.Url });
        await using VariableLock held = await client.LockAsync("a", _terms);

        Exception? failure = await Record.ExceptionAsync(() => held.PutAsync(_items));

        Assert.Equal((kind, $"acquire renew {sent}"), (((ClusterException?)failure)?.Kind, OperationsOf(server)));
    }

    [Fact]
    public async Task A_renewal_shows_whether_an_acquisition_with_items_was_applied()
    {
        await using ScriptedServer server = await StartAsync(
            Missing, "504 ", NotLocked, NotLocked, Missing, "504 ", Success, Success);
        using ClusterClient client = new(new ClusterClientOptions { Address = server.Url });

        await using VariableLock held = await client.LockAsync("a", _terms with { Items = _items });

        Assert.Equal("acquire renew release acquire renew", OperationsOf(server));
        Assert.NotEqual(server.Requests[1], server.Requests[5]);
    }

    [Fact]
    public async Task A_lock_that_is_granted_but_never_renewed_is_not_acquired_without_end()
    {
        await using ScriptedServer server =
            await StartAsync(static request => request.Contains("?lock-renew", StringComparison.Ordinal) ? NotLocked : Success);
        using ClusterClient client = new(new ClusterClientOptions { Address = server.Url });

        ClusterException failure =
            await Assert.ThrowsAsync<ClusterException>(() => client.LockAsync("a", _terms).DefaultTimeout());

        Assert.Contains("was granted 3 times, but never renewed", failure.Message, StringComparison.Ordinal);
    }

    private static string OperationsOf(ScriptedServer server) => string.Join(
        ' ', server.Requests.SelectMany(static request => request.Split("?lock-").Skip(1), (_, rest) => rest.Split(' ', '&')[0]));
}
