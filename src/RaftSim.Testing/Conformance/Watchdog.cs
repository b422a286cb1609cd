namespace RaftSim.Testing;

/// <summary>
/// Runs a test on another thread, so that it can fail while a call blocks forever. The test makes its calls and waits as steps,
/// one at a time. A step that throws or exceeds its time limit fails the test with its rule.
/// </summary>
internal sealed class Watchdog
{
    private static readonly TimeSpan _tick = TimeSpan.FromMilliseconds(50);

    private volatile ActiveStep? _step;
    private ConformanceException? _failure;

    /// <summary>Returns the time limit of a step.</summary>
    public Func<ContractRule, TimeSpan> LimitOf { get; set; } = static rule => TimeSpan.FromSeconds(rule.Seconds);

    public bool HasFailed => Volatile.Read(ref _failure) is not null;

    /// <summary>Runs a test until it ends or fails.</summary>
    public async Task RunAsync(Func<Task> test)
    {
        Task running = Task.Run(test);
        while (!HasFailed && await OutlastsTickAsync(running).ConfigureAwait(false))
        {
            if (_step is not { } step)
            {
                continue;
            }

            // Ticks are counted instead of reading a clock, so that a pause of the process does not use up the limit.
            step.Ticks++;
            if (step.Ticks * _tick >= LimitOf(step.Rule))
            {
                _ = Fail(step.Rule, $"{step.Name} did not end within {LimitOf(step.Rule).TotalSeconds} s");
            }
        }

        ThrowIfFailed();
        await running.ConfigureAwait(false);
    }

    /// <summary>Fails the test from any thread. Returns its first failure, because later ones may be consequences.</summary>
    public ConformanceException Fail(ContractRule rule, string observed, Exception? cause = null)
    {
        ConformanceException failure = new(rule, observed, cause);
        return Interlocked.CompareExchange(ref _failure, failure, null) ?? failure;
    }

    public void Require(bool condition, ContractRule rule, string observed)
    {
        if (!condition)
        {
            throw Fail(rule, observed);
        }
    }

    /// <summary>Runs a synchronous step. Steps may nest.</summary>
    public void Step(ContractRule rule, string name, Action step) => StepAsync(rule, name, () =>
    {
        step();
        return Task.CompletedTask;
    }).GetAwaiter().GetResult();

    public async Task StepAsync(ContractRule rule, string name, Func<Task> step)
    {
        ThrowIfFailed();
        ActiveStep? outer = _step;
        _step = new(rule, name);
        try
        {
            await step();
        }
        catch (Exception e)
        {
            throw Fail(rule, $"{name} failed with {e.GetType().Name}: {e.Message}", e);
        }
        finally
        {
            _step = outer;
        }
    }

    private static async Task<bool> OutlastsTickAsync(Task task)
    {
        await task.WaitAsync(_tick, TimeProvider.System).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !task.IsCompleted;
    }

    private void ThrowIfFailed()
    {
        if (Volatile.Read(ref _failure) is { } failure)
        {
            throw failure;
        }
    }

    private sealed record ActiveStep(ContractRule Rule, string Name)
    {
        public int Ticks { get; set; }
    }
}
