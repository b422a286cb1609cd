using System.Runtime.InteropServices;

namespace RaftSim.Cli;

/// <summary>
/// Distinguishes the two meanings of SIGHUP. It is a hang-up if the process loses its terminal shortly before or after the
/// signal. Otherwise an operator sent it, possibly to a server that has outlived its terminal.
/// </summary>
internal sealed partial class TerminalWatch : IDisposable
{
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(250);

    // A terminal may signal its shell before it closes, and the shell may signal its jobs afterwards.
    private static readonly TimeSpan _together = TimeSpan.FromSeconds(2);

    private readonly Func<int> _countTies;
    private readonly Action _hungUp;
    private readonly TimeProvider _time;
    private readonly Lock _looking = new();
    private readonly ITimer _timer;
    private int _ties;
    private long? _lostAt;
    private long? _signalledAt;

    /// <summary>Starts polling the terminal.</summary>
    /// <param name="countTies">Returns the number of terminal attachments of the process.</param>
    /// <param name="hungUp">Called when the terminal has hung up.</param>
    /// <param name="time">The source of time.</param>
    public TerminalWatch(Func<int> countTies, Action hungUp, TimeProvider time)
    {
        (_countTies, _hungUp, _time) = (countTies, hungUp, time);
        _ties = countTies();
        TimeSpan interval = _ties > 0 ? _interval : Timeout.InfiniteTimeSpan;
        _timer = time.CreateTimer(_ => Look(isSignalled: false), null, interval, interval);
    }

    /// <summary>
    /// Counts this process's terminal attachments: the controlling terminal, and each standard stream that is a TTY.
    /// </summary>
    public static int CountTies()
    {
        int streams = Enumerable.Range(0, 3).Sum(IsTerminal);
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
    public static bool IsInputTerminal() => IsTerminal(0) != 0;

    /// <summary>Records a SIGHUP. Returns whether it is already known to be a hang-up.</summary>
    public bool Signal() => Look(isSignalled: true);

    /// <summary>Stops polling.</summary>
    public void Dispose() => _timer.Dispose();

    private bool Look(bool isSignalled)
    {
        lock (_looking)
        {
            long now = _time.GetTimestamp();
            int ties = _countTies();
            _lostAt = ties < _ties ? now : _lostAt;
            _signalledAt = isSignalled ? now : _signalledAt;
            _ties = ties;
            if (_lostAt is not { } lost || _signalledAt is not { } signalled
                || _time.GetElapsedTime(lost, signalled).Duration() > _together)
            {
                return false;
            }
        }

        _hungUp();
        return true;
    }

    // Returns 0 for a terminal that has hung up, too.
    [LibraryImport("libc", EntryPoint = "isatty")]
    private static partial int IsTerminal(int descriptor);
}
