using System.Text;
using FsCheck.Xunit;
using RaftSim.Http;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Http;

/// <summary>
/// The invariant of <see cref="SharedWatch"/>. The tests run outside xunit's synchronization context, so that a reply is
/// dispatched before its delivery returns.
/// </summary>
[Deterministic]
public sealed class SharedWatchTests
{
    private static readonly string[] _names = ["", "a", "ab", "abc", "b"];

    [Property(Replay = "1,7", QuietOnSuccess = true, MaxTest = 3_000)]
    public Task A_waiter_is_woken_by_every_change_that_concerns_it_and_by_no_other((byte Kind, byte One, byte Other)[] steps) =>
        Task.Run(() =>
        {
            ModelLog server = new();
            List<Query> queries = [];
            foreach ((byte kind, byte one, byte other) in steps)
            {
                Step(server, queries, kind % 16, one, other);
            }

            server.Settle();
            foreach (Query query in queries.Where(static query => !query.HasLeft))
            {
                Task woken = query.Waiter.Woken;
                bool hasChanged = server.Log.Any(entry => entry.Index > query.Waiter.After && query.IsConcerned(entry.Events));
                bool isDue = hasChanged || server.Start > query.Waiter.After;
                Assert.True(woken.IsCompleted || !isDue, "a waiter has missed a change");
                Assert.True(!woken.IsCompletedSuccessfully || hasChanged || server.HasLost, "a waiter is woken for nothing");
                Assert.True(!woken.IsFaulted || server.HasFailed, "a waiter fails for nothing");
            }

            server.FailAll();
            AssertEachIfAny(queries, static query => Assert.True(query.HasLeft || query.Waiter.Woken.IsCompleted));
            Assert.Empty(server.Pending);
        });

    [Fact]
    public Task A_write_costs_one_request_and_no_call_for_waiters_with_other_keys() => Task.Run(() =>
    {
        ModelLog server = new();
        int calls = 0;
        for (int i = 0; i < 1_000; i++)
        {
            EventKey key = i % 2 == 0 ? new("app"u8.ToArray(), IsPrefix: false) : new(Encoding.UTF8.GetBytes($"app/{i}/"), true);
            server.Watch.Add(new(LogIndex.Zero, key, _ => ++calls < 0));
        }

        server.Write("app/1", "app/7/db");
        server.Settle();

        Assert.Equal((1, 1, 2), (calls, server.Pending.Count, server.Requests));
    });

    [Fact]
    public Task A_function_runs_in_the_context_of_its_request_and_fails_only_that_request() => Task.Run(() =>
    {
        ModelLog server = new();
        AsyncLocal<string> user = new() { Value = "first" };
        EventWaiter first = new(LogIndex.Zero, new(default, IsPrefix: true), static _ => throw new FormatException());
        server.Watch.Add(first);
        user.Value = "second";
        EventWaiter second = new(LogIndex.Zero, first.Key, _ => user.Value is "second");
        server.Watch.Add(second);
        user.Value = "writer";

        server.Write("a");
        server.Settle();

        Assert.IsType<FormatException>(first.Woken.Exception?.InnerException);
        Assert.True(second.Woken.IsCompletedSuccessfully);
    });

    private static void Step(ModelLog server, List<Query> queries, int kind, int one, int other)
    {
        switch (kind)
        {
            case < 4:
                server.Write([.. new[] { one, other }.Take(one % 3).Select(static at => _names[at % _names.Length])]);
                break;
            case < 8:

                // The read may be older than the registration, or come from a leader that is ahead of this server.
                LogIndex read = new((ulong)Math.Max(0, server.Log.Count + 1 - (other % 6)));
                queries.Add(new(server.Watch, read, _names[one % _names.Length], isPrefix: kind % 2 == 0));
                break;
            case < 13 when server.Pending.Count > 0:
                server.Advance(server.Pending[one % server.Pending.Count], pageMax: 1 + (other % 3));
                break;
            case 13 when queries.Count > 0:
                queries[one % queries.Count].Leave();
                break;
            case 14 when one % 3 == 0:
                server.Replace();
                break;
            case 15 when one % 3 == 0:
                server.FailAll();
                break;
        }
    }

    private sealed class Query
    {
        private readonly IDisposable _registration;
        private readonly Func<string, bool> _concerns;

        public Query(SharedWatch watch, LogIndex read, string name, bool isPrefix)
        {
            _concerns = path => (isPrefix ? path.StartsWith(name, StringComparison.Ordinal) : path == name) && path is not "ab";
            Waiter = new(read, new(Encoding.UTF8.GetBytes(name), isPrefix), static data => !data.Span.SequenceEqual("ab"u8));
            _registration = watch.Add(Waiter);
        }

        public EventWaiter Waiter { get; }

        public bool HasLeft { get; private set; }

        public bool IsConcerned(IEnumerable<ReadOnlyMemory<byte>> events) =>
            events.Any(data => _concerns(Encoding.UTF8.GetString(data.Span)));

        public void Leave()
        {
            _registration.Dispose();
            HasLeft = true;
        }
    }

    private sealed class PendingWatch(LogIndex after) : TaskCompletionSource<ServerReply>
    {
        public LogIndex After => after;

        public WatchReply? InTransit { get; set; }
    }

    // Creating a reply and delivering it are separate steps, so that waiters also arrive between them.
    private sealed class ModelLog
    {
        public ModelLog() => Watch = new(new StubOperator((request, _) => Accept((WatchRequest)request)), isStale: false);

        public SharedWatch Watch { get; }

        public List<EventBatch> Log { get; } = [];

        public List<PendingWatch> Pending { get; } = [];

        public LogIndex Start { get; private set; }

        public int Requests { get; private set; }

        public bool HasLost { get; private set; }

        public bool HasFailed { get; private set; }

        private LogIndex Applied => new((ulong)Log.Count);

        public void Write(params string[] events) =>
            Log.Add(new(Applied.Next, [.. events.Select(static text => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(text))]));

        public void Replace()
        {
            Write();
            Start = Applied;
        }

        public void Advance(PendingWatch watch, int pageMax)
        {
            if (watch.InTransit is { } reply)
            {
                HasLost |= reply.IsLost;
                Pending.Remove(watch);
                watch.SetResult(reply);
                return;
            }

            EventBatch[] page = [.. Log.Where(entry => entry.Index > watch.After).Take(pageMax)];
            watch.InTransit = watch.After < Start
                ? new(Applied, []) { IsLost = true }
                : new(page.LastOrDefault()?.Index ?? Applied, [.. page.Where(static entry => entry.Events.Count > 0)]);
        }

        public void Settle()
        {
            while (Pending.Find(watch => watch.InTransit is not null || watch.After < Applied) is { } next)
            {
                Advance(next, pageMax: 2);
            }
        }

        public void FailAll()
        {
            HasFailed = true;
            foreach (PendingWatch watch in Pending.ToArray())
            {
                Pending.Remove(watch);
                watch.SetResult(HostReplies.Unavailable("stopped"));
            }
        }

        private Task<ServerReply> Accept(WatchRequest request)
        {
            Requests++;
            Pending.Add(new(request.After));
            return Pending[^1].Task;
        }
    }
}
