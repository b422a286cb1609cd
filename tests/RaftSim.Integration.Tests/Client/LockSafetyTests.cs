using System.Collections.Concurrent;
using FsCheck;
using FsCheck.Fluent;
using Microsoft.Extensions.Time.Testing;
using RaftSim.Client;
using RaftSim.Integration.Tests.Faults;

namespace RaftSim.Integration.Tests.Client;

/// <summary>Checks the safety argument of <see cref="LockClaim"/> against a model of Nomad, in virtual time.</summary>
[TestGroup(TestGroup.Bursty)]
[Slow]
public sealed class LockSafetyTests
{
    private const int Clients = 5;

    private static readonly LockOptions _terms = new() { Ttl = TimeSpan.FromSeconds(10), Delay = TimeSpan.FromSeconds(15) };
    private static readonly TimeSpan _step = TimeSpan.FromMilliseconds(250);

    // Without a synchronization context, the clients continue on the thread that advances the time.
    [Fact]
    public Task A_lock_has_one_holder_and_always_expires() =>
        Prop.ForAll<DoNotSize<ulong>>(static seed => Run(seed.Item)).CheckAsync(30);

    private static void Run(ulong seed)
    {
        FakeTimeProvider time = new();
        NomadLockModel nomad = new(time);
        Prng prng = new(seed);
        using CancellationTokenSource dead = new();
        ConcurrentQueue<VariableLock> acquired = new();
        FaultyLink[] links = [.. Enumerable.Range(0, Clients).Select(_ => new FaultyLink(nomad, time, new(prng.NextUInt64())))];
        Task[] clients = [.. links.Select(link => CompeteAsync(link, time, new(prng.NextUInt64()), acquired, dead.Token))];
        for (TimeSpan now = TimeSpan.Zero; now < TimeSpan.FromMinutes(10); now += _step)
        {
            time.Advance(_step);
            Assert.True(acquired.Count(static held => held.IsHeld) <= 1, $"two holders after {now}");
        }

        Assert.DoesNotContain(clients, static client => client.IsCompleted);
        Assert.NotEmpty(acquired);
        ulong[] tokens = [.. acquired.Select(static held => held.FencingNumber)];
        Assert.Equal(tokens.Distinct().Order(), tokens);

        // All clients die, each at any point of its protocol.
        Array.ForEach(links, static link => link.CutUntil = DateTimeOffset.MaxValue);
        time.Advance(_terms.Ttl);
        time.Advance(_terms.Ttl * 2);
        time.Advance(_terms.Delay);
        dead.Cancel();
        Assert.False(nomad.IsLocked);
    }

    // A holder may keep its handle for long after it has lost the lock.
    private static async Task CompeteAsync(
        FaultyLink link, TimeProvider time, Prng prng, ConcurrentQueue<VariableLock> acquired, CancellationToken dead)
    {
        using ClusterClient client =
            new(new ClusterClientOptions { Address = "a:1,b:1,c:1", Time = time, Handler = link.CreateHandler });
        while (true)
        {
            await using (VariableLock held = await client.LockAsync("a", _terms, dead))
            {
                acquired.Enqueue(held);
                await Record.ExceptionAsync(() => held.PutAsync(new Dictionary<string, string> { ["k"] = "w" }, dead));
                await WaitAsync(time, TimeSpan.FromSeconds((long)prng.Below(40)));
            }

            await WaitAsync(time, TimeSpan.FromSeconds((long)prng.Below(10)));
        }
    }

    private static Task WaitAsync(TimeProvider time, TimeSpan delay)
    {
        TaskCompletionSource passed = new();
        NomadLockModel.Schedule(time, delay, passed.SetResult);
        return passed.Task;
    }

    // Loses requests and responses, delays and duplicates requests by less than the TTL, and partitions for up to four TTLs.
    private sealed class FaultyLink(NomadLockModel nomad, TimeProvider time, Prng prng)
    {
        public DateTimeOffset CutUntil { get; set; }

        public HttpMessageHandler CreateHandler() => new Handler(this);

        private async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellation)
        {
            string? body = request.Content is null ? null : await request.Content.ReadAsStringAsync(cancellation);
            TaskCompletionSource<HttpResponseMessage> response = new();
            lock (prng)
            {
                bool isSent = time.GetUtcNow() >= CutUntil && prng.Below(20) > 0;
                int duplicates = isSent && prng.Below(10) == 0 ? 1 : 0;
                for (int copies = isSent ? 1 + duplicates : 0; copies > 0; copies--)
                {
                    TimeSpan delay = TimeSpan.FromMilliseconds(1 + (long)prng.Below(prng.Below(15) == 0 ? 9_500UL : 50));
                    bool isAnswered = prng.Below(20) > 0;
                    NomadLockModel.Schedule(time, delay, () => Deliver(isAnswered));
                }

                if (isSent && prng.Below(15) == 0)
                {
                    CutUntil = time.GetUtcNow().AddSeconds(prng.Below(40));
                }
            }

            await using CancellationTokenRegistration timeout =
                cancellation.Register(() => response.TrySetCanceled(cancellation));
            return await response.Task;

            void Deliver(bool isAnswered)
            {
                HttpResponseMessage reply = nomad.Apply(request.Method, request.RequestUri!.Query, body);
                if (isAnswered && time.GetUtcNow() >= CutUntil)
                {
                    response.TrySetResult(reply);
                }
            }
        }

        private sealed class Handler(FaultyLink link) : HttpMessageHandler
        {
            protected override Task<HttpResponseMessage> SendAsync(
                HttpRequestMessage request, CancellationToken cancellationToken) =>
                link.SendAsync(request, cancellationToken);
        }
    }
}
