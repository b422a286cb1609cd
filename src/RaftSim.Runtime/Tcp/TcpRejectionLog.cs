using Microsoft.Extensions.Logging;

namespace RaftSim.Runtime;

/// <summary>Why a connection, or one of its messages, was not accepted.</summary>
internal enum TcpRejection
{
    /// <summary>It sent nothing, or not everything in time.</summary>
    Timeout,

    /// <summary>The peer is not a RaftSim server.</summary>
    UnknownProtocol,

    /// <summary>The peer uses another version.</summary>
    Version,

    /// <summary>The peer uses no TLS, or its certificate is not accepted.</summary>
    Certificate,

    /// <summary>A frame is corrupt.</summary>
    Frame,

    /// <summary>There are too many connections.</summary>
    ConnectionLimit,

    /// <summary>Its unfinished frame held memory that another connection needed.</summary>
    Memory,

    /// <summary>A message is intact but of an unknown kind; the connection continues.</summary>
    Message,

    /// <summary>The OS failed to accept a connection.</summary>
    System,
}

/// <summary>
/// Rate-limited logging of rejections. The first one of each cause is logged immediately, and those of the next minute are
/// summarized in one line with their count. Thread-safe.
/// </summary>
internal sealed class TcpRejectionLog(ILogger logger, TimeProvider time)
{
    private static readonly TimeSpan Period = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly Pending?[] _pending = new Pending?[Enum.GetValues<TcpRejection>().Length];

    /// <summary>Logs a rejection, immediately or in a later summary.</summary>
    /// <param name="cause">Rejections with the same cause are counted together.</param>
    /// <param name="subject">The remote address; the local address for <see cref="TcpRejection.System"/>.</param>
    /// <param name="reason">The details.</param>
    public void Add(TcpRejection cause, string subject, string reason)
    {
        lock (_gate)
        {
            if (_pending[(int)cause] is { } pending)
            {
                pending.Count++;
                pending.Subject = subject;
                pending.Reason = reason;
                return;
            }

            _pending[(int)cause] = new(time.GetTimestamp());
        }

        switch (cause)
        {
            case TcpRejection.Message:
                TcpTransport.Log.NotUnderstood(logger, subject, reason);
                break;
            case TcpRejection.System:
                TcpTransport.Log.AcceptFailed(logger, subject, reason);
                break;
            default:
                TcpTransport.Log.Refused(logger, subject, reason);
                break;
        }
    }

    /// <summary>Logs the summaries of periods that have ended. Called periodically.</summary>
    /// <param name="isLast">Whether all periods end now.</param>
    public void Flush(bool isLast = false)
    {
        for (int cause = 0; cause < _pending.Length; cause++)
        {
            Pending? expired;
            lock (_gate)
            {
                expired = _pending[cause];
                if (expired is null || (!isLast && time.GetElapsedTime(expired.Since) < Period))
                {
                    continue;
                }

                // A line is written now, so a new suppression period starts.
                _pending[cause] = expired.Count > 0 && !isLast ? new(time.GetTimestamp()) : null;
            }

            if (expired.Count > 0)
            {
                LogSummary((TcpRejection)cause, expired, (long)time.GetElapsedTime(expired.Since).TotalSeconds);
            }
        }
    }

    private void LogSummary(TcpRejection cause, Pending expired, long seconds)
    {
        switch (cause)
        {
            case TcpRejection.Message:
                TcpTransport.Log.MoreNotUnderstood(logger, expired.Count, seconds, expired.Subject, expired.Reason);
                break;
            case TcpRejection.System:
                TcpTransport.Log.AcceptFailed(logger, expired.Subject, expired.Reason);
                break;
            default:
                TcpTransport.Log.MoreRefused(logger, expired.Count, seconds, expired.Subject, expired.Reason);
                break;
        }
    }

    private sealed class Pending(long since)
    {
        public long Since { get; } = since;

        public int Count { get; set; }

        public string Subject { get; set; } = "";

        public string Reason { get; set; } = "";
    }
}
