using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace RaftSim.Runtime;

/// <summary>
/// Finds out whether a <see cref="BackgroundService"/> has failed before the application began to stop. A later exception does
/// not count, because an ordinary stop causes some.
/// </summary>
internal sealed class BackgroundServiceMonitor(IServiceProvider provider, IHostApplicationLifetime lifetime)
{
    private BackgroundService[] _services = [];
    private volatile Task[] _watched = [];
    private volatile bool _isStopAnnounced;
    private volatile bool _hasFailed;

    /// <summary>Whether a service has thrown an exception, which includes a cancellation such as a timeout.</summary>
    public bool HasFailed => _hasFailed;

    private bool IsStopping => _isStopAnnounced || lifetime.ApplicationStopping.IsCancellationRequested;

    private Task[] Unwatched => [.. _services.Select(static service => service.ExecuteTask).OfType<Task>().Except(_watched)];

    /// <summary>Must be called before any service starts, because one may fail and stop the host before it is watched.</summary>
    public void Start()
    {
        _services = [.. provider.GetServices<IHostedService>().OfType<BackgroundService>()];
        lifetime.ApplicationStopping.Register(() =>
        {
            if (Array.Exists(Unwatched, static execution => execution.IsFaulted || execution.IsCanceled))
            {
                _hasFailed = true;
            }
        });
    }

    /// <summary>Watches the services that have started so far.</summary>
    public void WatchStartedServices()
    {
        // The host awaits each task, and stops at once if it fails. A task queues its asynchronous continuations before it
        // resumes any await, so this one still sees whether the stop came first.
        Task[] started = Unwatched;
        foreach (Task execution in started)
        {
            _ = execution.ContinueWith(
                _ => OnFailure(), CancellationToken.None, TaskContinuationOptions.NotOnRanToCompletion, new InlineScheduler());
        }

        if (!IsStopping)
        {
            _watched = [.. _watched, .. started];
        }
    }

    /// <summary>Reports a stop that <see cref="IHostApplicationLifetime.ApplicationStopping"/> does not show yet.</summary>
    public void AnnounceStop() => _isStopAnnounced = true;

    private void OnFailure()
    {
        if (!IsStopping)
        {
            _hasFailed = true;
        }
    }

    private sealed class InlineScheduler : TaskScheduler
    {
        protected override void QueueTask(Task task) => TryExecuteTask(task);

        protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => TryExecuteTask(task);

        protected override IEnumerable<Task> GetScheduledTasks() => [];
    }
}
