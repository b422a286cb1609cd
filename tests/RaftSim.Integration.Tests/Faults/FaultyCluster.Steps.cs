using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Faults;

// The steps of a schedule.
internal sealed partial class FaultyCluster
{
    private const int LongTicks = 15;
    private const int QuietTicks = 2;

    // Less than half of the election timeout of large clusters, so that their leaders keep leading.
    private static readonly TimeSpan _delay = TimeSpan.FromMilliseconds(130);

    private async Task DoAsync(FaultStep step)
    {
        int server = step.Server % Count;
        int other = (server + 1 + ((step.Other - 1) % Math.Max(1, Count - 1))) % Count;
        switch (step.Kind)
        {
            case FaultStepKind.Cut:
                _network[server, other].Cut();
                break;
            case FaultStepKind.Isolate:
                _network.Isolate(server);
                break;
            case FaultStepKind.Slow:
                _network[server, other].Slow(_delay);
                break;
            case FaultStepKind.Refuse:
                _network[server, other].Refuse();
                _network[other, server].Refuse();
                break;
            case FaultStepKind.Crash:
                await CrashAsync(_cluster.Servers[server]);
                break;
            case FaultStepKind.CrashAll:
                await CrashAllAsync(server, mayBeLeader: step.Ticks % 3 > 0);
                break;
            case FaultStepKind.Return:
                await ReturnAsync(_cluster.Servers[server]);
                break;
            case FaultStepKind.Heal:
                _network.Heal();
                break;
            case FaultStepKind.Corner:
                await CornerAsync(server);
                break;
            case FaultStepKind.Overtake:
                await OvertakeAsync(server);
                break;
            case FaultStepKind.Transfer:
                _ = _cluster.Servers[server].RequestAsync(new TransferLeadershipRequest(null, null));
                break;
            default:
                await ChangeMembershipAsync(step, _cluster.Servers[server], _cluster.Servers[other]);
                break;
        }

        await TicksAsync(step.Ticks);
    }

    // Right after an acknowledged write, which the leader has for certain: most of the time it is the one that stays away.
    private async Task CrashAllAsync(int away, bool mayBeLeader)
    {
        // The others hear later that it is committed.
        SlowAll();
        await NextWriteAsync();
        away = mayBeLeader && _cluster.Leader is { } leader ? NumberOf(leader) : away;
        await LoseAsync([.. Enumerable.Range(0, Count)]);
        _network.Heal();
        await Task.WhenAll(_cluster.Servers.Where((_, i) => i != away).Select(ReturnAsync));
    }

    private async Task NextWriteAsync() => await Task.WhenAny(_history.NextWriteAsync(), TicksAsync(LongTicks));

    private int NumberOf(LocalServer server) => _cluster.Servers.ToList().IndexOf(server);

    private void SlowAll()
    {
        for (int from = 0; from < Count; from++)
        {
            for (int to = 0; to < Count; to++)
            {
                _network[from, to].Slow(_tick);
            }
        }
    }

    private void Refuse(int server)
    {
        for (int other = 0; other < Count; other++)
        {
            _network[server, other].Refuse();
            _network[other, server].Refuse();
        }
    }

    // Servers are gone at one moment, with all that they have sent and that has not arrived.
    private Task LoseAsync(int[] servers)
    {
        Array.ForEach(servers, _network.Isolate);
        Array.ForEach(servers, Refuse);
        return Task.WhenAll(servers.Select(server => CrashAsync(_cluster.Servers[server])));
    }

    // A server gets a snapshot while one other server hears the leader. Then these two fail, and only they had every entry.
    private async Task CornerAsync(int server)
    {
        if (_cluster.Leader is not { } leader)
        {
            return;
        }

        (int leading, int behind, int[] others) = Cast(leader, server);
        await FallBehindAsync(behind, leader);
        Task restored = SnapshotsAsync(_cluster.Servers[behind], 1, () => _network[leading, behind].Slow(_delay));
        _network.Heal();
        foreach (int other in others[1..])
        {
            _network[leading, other].Cut();
        }

        await WriteAsync(leader);
        await LoseAsync([leading, others[0]]);
        _isQuiet = false;
        _network.Heal();
        await restored;
    }

    // A write reaches a follower late: after the message that repeats it and adds another one. Then the leader is cut off. The
    // third server has a snapshot to install all the time, so that neither write is committed earlier.
    private async Task OvertakeAsync(int server)
    {
        if (_cluster.Leader is not { } leader)
        {
            return;
        }

        (int leading, int behind, int[] others) = Cast(leader, server);
        await FallBehindAsync(behind, leader);
        Task second = Task.CompletedTask;
        Task restored = SnapshotsAsync(_cluster.Servers[behind], 1, () =>
        {
            _network[leading, behind].Cut();
            second = WriteAsync(leader);
        });
        _network.Heal();
        _network[leading, others[0]].Overtake();
        Task first = WriteAsync(leader);
        await restored;
        await Task.WhenAll(first, second);
        _network.Isolate(leading);
        _isQuiet = false;
        await TicksAsync(LongTicks);
    }

    // The leader, a follower that is to fall behind, and the others.
    private (int Leading, int Behind, int[] Others) Cast(LocalServer leader, int number)
    {
        int leading = NumberOf(leader);
        int[] followers = [.. Enumerable.Range(1, Count - 1).Select(next => (leading + next) % Count)];
        int behind = followers[number % followers.Length];
        return (leading, behind, [.. followers.Where(follower => follower != behind)]);
    }

    // Until it needs a snapshot. Then callers pause, so that it is known what the leader sends next.
    private async Task FallBehindAsync(int server, LocalServer leader)
    {
        _network.Heal();

        // Not cut off: what the leader asks of it would wait, and be answered too late to matter.
        Refuse(server);
        await SnapshotsAsync(leader, 2, static () => { });
        _isQuiet = true;
        await TicksAsync(QuietTicks);
    }

    private async Task WriteAsync(LocalServer server) =>
        await Task.WhenAny(_history.AskAsync(server, isCommand: true), TicksAsync(LongTicks));

    // Waits until a server has taken or installed snapshots, but not for ever.
    private async Task SnapshotsAsync(LocalServer server, int count, Action done)
    {
        TaskCompletionSource enough = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using IDisposable subscription = _cluster.Subscribe((about, raised) =>
        {
            if (about == server && raised.Kind == ServerEventKind.Snapshot && Interlocked.Decrement(ref count) == 0)
            {
                done();
                enough.TrySetResult();
            }
        });
        await Task.WhenAny(enough.Task, TicksAsync(LongTicks * 4));
    }
}
