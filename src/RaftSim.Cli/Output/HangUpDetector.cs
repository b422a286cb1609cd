using System.Runtime.InteropServices;

namespace RaftSim.Cli;

/// <summary>
/// Distinguishes the two meanings of SIGHUP. It is a hang-up if the process loses its terminal shortly before or after the
/// signal. Otherwise an operator sent it, possibly to a server that has outlived its terminal.
/// </summary>
internal sealed partial class HangUpDetector : IDisposable
{
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(250);

    // A terminal may signal its shell before it closes, and the shell may signal its jobs afterwards.
    private static readonly TimeSpan _correlationWindow = TimeSpan.FromSeconds(2);

    private readonly Func<int> _countAttachments;
    private readonly Action _onHangUp;
    private readonly TimeProvider _time;
    private readonly Lock _gate = new();
    private readonly ITimer _timer;
    private int _attachments;
    private long? _lostAt;
    private long? _signalledAt;

    /// <summary>Starts polling the terminal.</summary>
    /// <param name="countAttachments">Returns the number of terminal attachments of the process.</param>
    /// <param name="onHangUp">Called when the terminal has hung up.</param>
    /// <param name="time">The source of time.</param>
    public HangUpDetector(Func<int> countAttachments, Action onHangUp, TimeProvider time)
    {
        _countAttachments = countAttachments;
        _onHangUp = onHangUp;
        _time = time;
        _attachments = countAttachments();
        TimeSpan interval = _attachments > 0 ? _interval : Timeout.InfiniteTimeSpan;
        _timer = time.CreateTimer(_ => Poll(isSignalled: false), null, interval, interval);
    }

    /// <summary>
    /// Counts this process's terminal attachments: the controlling terminal, and each standard stream that is a TTY.
    /// </summary>
    public static int CountAttachments()
    {
        int streams = Enumerable.Range(0, 3).Sum(IsATty);
        try
        {
            File.OpenHandle("/dev/tty", share: FileShare.ReadWrite).Dispose();
            return streams + 1;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return streams;
        }
    }

    /// <summary>Whether the standard input is a terminal that has not hung up.</summary>
    public static bool IsInputTerminal() => IsATty(0) != 0;

    /// <summary>Records a SIGHUP. Returns whether it is already known to be a hang-up.</summary>
    public bool RecordSignal() => Poll(isSignalled: true);

    /// <summary>Stops polling.</summary>
    public void Dispose() => _timer.Dispose();

    private bool Poll(bool isSignalled)
    {
        lock (_gate)
        {
            long now = _time.GetTimestamp();
            int attachments = _countAttachments();
            if (attachments < _attachments)
            {
                _lostAt = now;
            }

            if (isSignalled)
            {
                _signalledAt = now;
            }

            _attachments = attachments;
            if (_lostAt is not { } lost || _signalledAt is not { } signalled
                || _time.GetElapsedTime(lost, signalled).Duration() > _correlationWindow)
            {
                return false;
            }
        }

        _onHangUp();
        return true;
    }

    // Returns 0 for a terminal that has hung up, too.
    [LibraryImport("libc", EntryPoint = "isatty")]
    private static partial int IsATty(int descriptor);
}
