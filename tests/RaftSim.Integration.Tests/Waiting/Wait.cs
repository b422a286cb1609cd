using System.Runtime.CompilerServices;

namespace RaftSim.Integration.Tests;

/// <summary>
/// The one way in which a test waits. On a timeout it throws, with what it waited for and the <see cref="TestReport"/>.
/// </summary>
internal static class Wait
{
    /// <summary>Much longer than any operation takes. It only prevents a broken test from hanging.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    // A condition is checked after each event. Some changes raise none, such as a new state of autopilot.
    private static readonly TimeSpan _memoryPollInterval = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan _requestPollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Waits for a task.</summary>
    public static async Task DefaultTimeout(this Task task, [CallerArgumentExpression(nameof(task))] string what = "")
    {
        using CancellationTokenSource timeout = new(Timeout, TestReport.Current.Clock);
        await WaitAsync(task, () => what, timeout.Token);
    }

    /// <inheritdoc cref="DefaultTimeout(Task, string)"/>
    /// <typeparam name="T">The type of the result.</typeparam>
    public static async Task<T> DefaultTimeout<T>(this Task<T> task, [CallerArgumentExpression(nameof(task))] string what = "")
    {
        await ((Task)task).DefaultTimeout(what);
        return await task;
    }

    /// <summary>Waits until a condition holds that only reads memory.</summary>
    public static Task UntilAsync(Func<bool> holds, [CallerArgumentExpression(nameof(holds))] string what = "") =>
        PollAsync(() => Task.FromResult(holds()), static isSo => isSo, _memoryPollInterval, what);

    /// <summary>Waits until a condition holds that makes requests.</summary>
    public static Task UntilAsync(Func<Task<bool>> holds, [CallerArgumentExpression(nameof(holds))] string what = "") =>
        PollAsync(holds, static isSo => isSo, _requestPollInterval, what);

    /// <summary>Repeats a request until its result meets a condition, and returns that result.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    public static Task<T> UntilAsync<T>(
        Func<Task<T>> request, Func<T, bool> holds, [CallerArgumentExpression(nameof(holds))] string what = "") =>
        PollAsync(request, holds, _requestPollInterval, what);

    /// <summary>Repeats a search until it has a result, and returns that.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    public static async Task<T> ForAsync<T>(Func<Task<T?>> find, [CallerArgumentExpression(nameof(find))] string what = "")
        where T : class => (await UntilAsync(find, static found => found is not null, what))!;

    /// <summary>Returns the first event of this test that matches, whether it is in the past or still to come.</summary>
    public static async Task<ReportedEvent> ForEventAsync(
        Func<ReportedEvent, bool> matches, [CallerArgumentExpression(nameof(matches))] string what = "")
    {
        TestReport report = TestReport.Current;
        await UntilAsync(() => report.Events.Any(matches), what);
        return report.Events.First(matches);
    }

    private static async Task<T> PollAsync<T>(Func<Task<T>> read, Func<T, bool> holds, TimeSpan interval, string what)
    {
        TestReport report = TestReport.Current;
        using CancellationTokenSource timeout = new(Timeout, TestReport.Current.Clock);
        T? latest = default;
        while (true)
        {
            Task changed = report.NextChange;
            Task<T> reading = read();
            await WaitAsync(reading, Describe, timeout.Token);
            latest = await reading;
            if (holds(latest))
            {
                return latest;
            }

            // Events come in bursts, which must not keep the loop from ending or from yielding its thread.
            await changed.WaitAsync(interval, timeout.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
            if (timeout.IsCancellationRequested)
            {
                throw TimedOut(Describe());
            }
        }

        string Describe() => latest is null or bool ? what : $"{what}\nthe latest result: {latest}";
    }

    private static async Task WaitAsync(Task task, Func<string> what, CancellationToken timeout)
    {
        await task.WaitAsync(timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!task.IsCompleted)
        {
            throw TimedOut(what());
        }

        await task;
    }

    private static WaitTimeoutException TimedOut(string what) =>
        new($"timed out after {Timeout.TotalSeconds} s, waiting for: {what}\n{TestReport.Current.Describe()}");
}

/// <summary>A wait has timed out. It is no <see cref="TimeoutException"/>, which a test may expect of the product.</summary>
internal sealed class WaitTimeoutException(string message) : Exception(message);
