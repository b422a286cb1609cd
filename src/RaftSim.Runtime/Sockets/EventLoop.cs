using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;

namespace RaftSim.Runtime;

/// <summary>
/// A thread that waits for sockets with Socket.Select, and runs the async methods that await them. .NET's own async I/O completes
/// on the thread pool, which the application may starve. Thread-safe.
/// </summary>
/// <remarks>
/// The loop's tasks run their continuations inline. But .NET queues a continuation to the pool if another thread completes its
/// task just as the await begins. So the outermost method first switches to the loop, and then awaits only tasks of that loop.
/// </remarks>
internal sealed class EventLoop : IDisposable
{
    // In case a wake-up is lost.
    private static readonly TimeSpan _sleepMax = TimeSpan.FromSeconds(1);

    // A loopback socket connected to itself. A datagram interrupts Select.
    private readonly Socket _wakeSocket = NewWakeSocket();
    private readonly Func<TimeSpan>? _runTimers;
    private readonly Thread _thread;
    private readonly Lock _gate = new();

    // Guarded by _gate.
    private readonly Queue<Action> _posted = new();
    private bool _isWoken;
    private bool _isDisposed;

    // Only the thread uses these.
    private readonly List<Waiter> _waiters = [];
    private readonly List<Socket> _readable = [];
    private readonly List<Socket> _writable = [];
    private readonly List<Socket> _failed = [];

    /// <summary>Starts the thread.</summary>
    /// <param name="name">The name of the thread.</param>
    /// <param name="runTimers">Called in each iteration. Returns how long the thread may sleep.</param>
    public EventLoop(string name, Func<TimeSpan>? runTimers = null)
    {
        _runTimers = runTimers;
        _thread = new(OutOfMemoryExit.Guard(Run)) { IsBackground = true, Name = name };
        _thread.UnsafeStart();
    }

    /// <summary>Continues the awaiting method on the loop; after its disposal, on the thread pool.</summary>
    public Awaiter SwitchTo() => new(this);

    /// <summary>Returns a task that completes on the loop, when a task of any thread has ended. It never fails.</summary>
    public Task WhenEndedAsync(Task task)
    {
        TaskCompletionSource ended = new();
        _ = task.ContinueWith(
            _ => Post(ended.SetResult), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
        return ended.Task;
    }

    /// <summary>
    /// Waits until a socket is ready or closed. It always yields, so that a busy connection cannot monopolize the loop.
    /// </summary>
    public async Task WaitAsync(PolledSocket socket, SelectMode mode, CancellationToken cancellation)
    {
        if (Thread.CurrentThread != _thread)
        {
            await SwitchTo();
        }

        ObjectDisposedException.ThrowIf(Volatile.Read(ref _isDisposed), this);
        Waiter waiter = new(socket, mode, cancellation);
        _waiters.Add(waiter);
        CancellationTokenRegistration wake = cancellation.UnsafeRegister(static loop => ((EventLoop)loop!).Wake(), this);
        await waiter.Task.ConfigureAwait(false);
        wake.Unregister();
        cancellation.ThrowIfCancellationRequested();
        ObjectDisposedException.ThrowIf(socket.IsClosed, socket.Socket);
    }

    /// <summary>Makes the loop notice a closed socket or a cancelled wait.</summary>
    public void Wake()
    {
        lock (_gate)
        {
            if (!_isWoken && !_isDisposed)
            {
                _isWoken = true;
                _ = _wakeSocket.Send([1], SocketFlags.None, out _);
            }
        }
    }

    /// <summary>Fails the pending waits, and joins the thread. Must not be called on the loop.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            Wake();
            _isDisposed = true;
        }

        _thread.Join();
        _wakeSocket.Dispose();
    }

    private static Socket NewWakeSocket()
    {
        IPAddress loopback = Socket.OSSupportsIPv4 ? IPAddress.Loopback : IPAddress.IPv6Loopback;
        Socket socket = new(loopback.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        socket.Bind(new IPEndPoint(loopback, 0));
        socket.Connect(socket.LocalEndPoint!);
        socket.Blocking = false;
        return socket;
    }

    private void Post(Action action)
    {
        lock (_gate)
        {
            if (_isDisposed)
            {
                _ = Task.Run(action);
                return;
            }

            _posted.Enqueue(action);
            Wake();
        }
    }

    private void Run()
    {
        while (RunPosted())
        {
            Select(_runTimers?.Invoke() ?? _sleepMax);
            CompleteWaiters();
        }

        _waiters.ForEach(static waiter => waiter.SetException(new ObjectDisposedException(nameof(EventLoop))));
    }

    // Returns false if the loop was disposed, so that nothing more can be posted.
    private bool RunPosted()
    {
        Action[] actions;
        bool isDisposed;
        lock (_gate)
        {
            actions = _posted.ToArray();
            isDisposed = _isDisposed;
            _posted.Clear();
            _isWoken = false;
        }

        Array.ForEach(actions, static action => action());
        return !isDisposed;
    }

    // Leaves the sockets that are ready in the three lists.
    private void Select(TimeSpan timeout)
    {
        ClearSockets();
        _readable.Add(_wakeSocket);
        foreach (Waiter waiter in _waiters)
        {
            if (waiter.IsAborted)
            {
                timeout = TimeSpan.Zero;
            }
            else if (waiter.Mode == SelectMode.SelectRead)
            {
                _readable.Add(waiter.Socket);
            }
            else
            {
                _writable.Add(waiter.Socket);
            }
        }

        // Windows does not report a socket as writable when its connect fails.
        if (OperatingSystem.IsWindows())
        {
            _failed.AddRange(_writable);
        }

        try
        {
            Socket.Select(_readable, _writable, _failed, timeout);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // A socket was closed in the meantime.
            ClearSockets();
        }

        if (_readable.Remove(_wakeSocket))
        {
            _ = _wakeSocket.Receive(stackalloc byte[1], SocketFlags.None, out _);
        }
    }

    private void ClearSockets()
    {
        _readable.Clear();
        _writable.Clear();
        _failed.Clear();
    }

    private void CompleteWaiters()
    {
        HashSet<Socket> readable = [.. _readable];
        HashSet<Socket> writable = [.. _writable, .. _failed];

        // Continuations append further waiters.
        int selected = _waiters.Count;
        for (int i = 0; i < selected; i++)
        {
            Waiter waiter = _waiters[i];
            HashSet<Socket> ready = waiter.Mode == SelectMode.SelectRead ? readable : writable;
            if (waiter.IsAborted || ready.Contains(waiter.Socket))
            {
                waiter.SetResult();
            }
        }

        _waiters.RemoveAll(static waiter => waiter.Task.IsCompleted);
    }

    /// <summary>The result of <see cref="SwitchTo"/>.</summary>
    internal readonly struct Awaiter(EventLoop loop) : INotifyCompletion
    {
        public bool IsCompleted => false;

        public Awaiter GetAwaiter() => this;

        public void OnCompleted(Action continuation) => loop.Post(continuation);

        public void GetResult() { }
    }

    private sealed class Waiter(PolledSocket socket, SelectMode mode, CancellationToken cancellation) : TaskCompletionSource
    {
        public Socket Socket => socket.Socket;

        public SelectMode Mode => mode;

        public bool IsAborted => socket.IsClosed || cancellation.IsCancellationRequested;
    }
}
