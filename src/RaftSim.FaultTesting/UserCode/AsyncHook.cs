using System.Runtime.CompilerServices;

namespace RaftSim.Testing;

/// <summary>
/// Waits for a hook that is <c>async void</c>. Such a method reports its end and its exception to its synchronization context;
/// without one, the exception would end the test host.
/// </summary>
internal sealed class AsyncHook : SynchronizationContext
{
    private static readonly TimeSpan _timeout = TimeSpan.FromMinutes(1);

    private readonly TaskCompletionSource _ended = new();

    /// <summary>Calls each method of a hook to its end, and throws its exception.</summary>
    /// <typeparam name="T">The type of the hook.</typeparam>
    public static void Invoke<T>(T? hook, Action<T> call)
        where T : Delegate
    {
        foreach (T method in Delegate.EnumerateInvocationList(hook))
        {
            if (method.Method.IsDefined(typeof(AsyncStateMachineAttribute), inherit: false))
            {
                new AsyncHook().Run(() => call(method));
            }
            else
            {
                call(method);
            }
        }
    }

    // The hook has captured this context by now. Its body runs without one, so that a simulated run stays on its thread.
    public override void OperationStarted() => SetSynchronizationContext(null);

    public override void OperationCompleted() => _ended.TrySetResult();

    // The only callback is the one that throws the hook's exception.
    public override void Post(SendOrPostCallback d, object? state)
    {
        try
        {
            d(state);
        }
        catch (Exception e)
        {
            _ended.TrySetException(e);
        }
    }

    private void Run(Action hook)
    {
        SynchronizationContext? previous = Current;
        SetSynchronizationContext(this);
        hook();
        SetSynchronizationContext(previous);
        if (Task.WaitAny([_ended.Task], _timeout) < 0)
        {
            throw new CheckFailedException("an async hook has not ended within a minute; the test waits for it");
        }

        _ended.Task.GetAwaiter().GetResult();
    }
}
