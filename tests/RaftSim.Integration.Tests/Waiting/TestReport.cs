using System.Collections.Concurrent;
using System.Reflection;
using RaftSim.Integration.Tests;
using RaftSim.Runtime;
using RaftSim.Server;
using Xunit.Sdk;

[assembly: ClearTestReport]

namespace RaftSim.Integration.Tests;

/// <summary>The servers of the running test and their events. Each harness adds the servers that it creates.</summary>
internal sealed class TestReport
{
    private const int EventsShown = 40;

    private static readonly AsyncLocal<TestReport?> _current = new();

    private readonly ConcurrentQueue<Func<string>> _statuses = new();
    private readonly ConcurrentQueue<ReportedEvent> _events = new();
    private TaskCompletionSource _nextChange = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The report of the test that runs in this asynchronous flow.</summary>
    public static TestReport Current => _current.Value ??= new();

    /// <summary>The clock by which waits time out.</summary>
    public TimeProvider Clock { get; private init; } = TimeProvider.System;

    /// <summary>All events so far, in order for each server.</summary>
    public IEnumerable<ReportedEvent> Events => _events;

    /// <summary>Completes at the next event or <see cref="Signal"/>.</summary>
    public Task NextChange => Volatile.Read(ref _nextChange).Task;

    /// <summary>Gives this asynchronous flow a report of its own.</summary>
    public static void Begin(TimeProvider clock) => _current.Value = new() { Clock = clock };

    /// <summary>Adds a server that has not started yet, and returns it.</summary>
    public ServerHost Add(ServerHost host)
    {
        Add(() => Describe(host.Name, host.Completion.IsCompleted ? "Stopped" : "Running", host.Status));
        _ = host.Subscribe(raised => Record(new(host.Name, raised)));
        return host;
    }

    /// <summary>Adds a cluster that has not started yet, and returns it.</summary>
    public LocalCluster Add(LocalCluster cluster)
    {
        Add(() => string.Join('\n', cluster.Servers.Select(static one => Describe(one.Name, $"{one.State}", one.Status))));
        _ = cluster.Subscribe((server, raised) => Record(new(server.Name, raised)));
        return cluster;
    }

    /// <summary>Adds the status of anything else, such as the latest output of a process.</summary>
    public void Add(Func<string> status) => _statuses.Enqueue(status);

    /// <summary>Makes the test's waits check their conditions now.</summary>
    public void Signal() =>
        Interlocked.Exchange(ref _nextChange, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();

    /// <summary>Forgets the servers and events of a test that has ended.</summary>
    public void Clear()
    {
        _statuses.Clear();
        _events.Clear();
    }

    /// <summary>Returns each server's status and the latest events.</summary>
    public string Describe()
    {
        IEnumerable<string> events = _events.TakeLast(EventsShown).Select(static one => $"{one.Server}: {one.Event.Text}");
        return string.Join('\n', ["servers:", .. _statuses.Select(static status => status()), "latest events:", .. events]);
    }

    private static string Describe(string name, string state, ServerStatus status) =>
        $"{name}: {state}, {status.Role} in term {status.Term}, last index {status.LastIndex}, commit {status.Commit}, "
        + $"applied {status.Applied}, snapshot {status.Snapshot.Index}, {status.Configuration.VoterCount} voters";

    private void Record(ReportedEvent raised)
    {
        _events.Enqueue(raised);
        Signal();
    }
}

/// <summary>An event, and the name of the server that has raised it.</summary>
internal sealed record ReportedEvent(string Server, ServerEvent Event);

/// <summary>Clears the <see cref="TestReport"/> after each test.</summary>
[AttributeUsage(AttributeTargets.Assembly)]
internal sealed class ClearTestReportAttribute : BeforeAfterTestAttribute
{
    public override void After(MethodInfo methodUnderTest) => TestReport.Current.Clear();
}
