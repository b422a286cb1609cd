using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Tls;

/// <summary>Tests what happens when the files of certificates change, and when a certificate gets old.</summary>
public sealed class TlsReloadTests : IDisposable
{
    private readonly TestAuthority _authority = new();
    private readonly ListeningLogger _logger = new();
    private readonly CheckTime _time = new();

    public void Dispose() => _authority.Dispose();

    [Fact]
    public void New_files_are_used_and_broken_ones_are_not()
    {
        TlsOptions options = _authority.Issue(to: TimeSpan.FromDays(100));
        using TlsCertificates certificates = Open(options);
        DateTimeOffset first = certificates.ExpiresAt;
        _time.Pass(3);
        Assert.Empty(_logger.Lines);

        string good = File.ReadAllText(options.CertFile);
        File.WriteAllText(options.CertFile, "half a fi");
        _time.Pass(5);
        Assert.StartsWith(
            "Error: Keeping the previous certificate, because the changed files are not valid: CertFile ",
            Assert.Single(_logger.Lines), StringComparison.Ordinal);
        Assert.Equal(first, certificates.ExpiresAt);

        File.WriteAllText(options.CertFile, good);
        _authority.Write(options, to: TimeSpan.FromDays(200));
        _time.Pass(2);
        Assert.StartsWith($"Information: Reloaded {options.CertFile} for", _logger.Lines[^1], StringComparison.Ordinal);
        Assert.Equal(100, (certificates.ExpiresAt - first).TotalDays, tolerance: 0.01);
    }

    // A certificate that is not valid yet is used from the day on which it is, and not before: the other servers would
    // refuse it.
    [Fact]
    public void A_certificate_is_used_when_it_is_valid()
    {
        TlsOptions options = _authority.Issue(to: TimeSpan.FromDays(100));
        using TlsCertificates certificates = Open(options);
        DateTimeOffset first = certificates.ExpiresAt;
        _authority.Write(options, from: TimeSpan.FromDays(2), to: TimeSpan.FromDays(200));
        _time.Pass(5);
        Assert.Contains("the new one is valid only from ", Assert.Single(_logger.Lines), StringComparison.Ordinal);
        Assert.Equal(first, certificates.ExpiresAt);

        _time.Pass(1, TimeSpan.FromDays(2));
        Assert.StartsWith($"Information: Reloaded {options.CertFile} for", _logger.Lines[^1], StringComparison.Ordinal);
        Assert.Equal(100, (certificates.ExpiresAt - first).TotalDays, tolerance: 0.01);
    }

    [Fact]
    public void Files_may_be_replaced_one_after_the_other()
    {
        TlsOptions options = _authority.Issue();
        using TlsCertificates certificates = Open(options);
        TlsOptions next = _authority.Issue();
        File.Copy(next.CertFile, options.CertFile, overwrite: true);
        _time.Pass(1);
        File.Copy(next.KeyFile, options.KeyFile, overwrite: true);
        _time.Pass(2);
        Assert.StartsWith("Information: Reloaded ", Assert.Single(_logger.Lines), StringComparison.Ordinal);
    }

    [Fact]
    public void Log_warns_before_a_certificate_expires()
    {
        using TlsCertificates certificates = Open(_authority.Issue(from: TimeSpan.FromDays(-300), to: TimeSpan.FromDays(32)));
        Assert.Equal(0, Lines(TimeSpan.FromHours(1), 36));
        Assert.Equal(1, Lines(TimeSpan.FromHours(1), 24));
        Assert.Contains("can be used only until", _logger.Lines[0], StringComparison.Ordinal);
        Assert.InRange(Lines(TimeSpan.FromHours(1), (28 * 24) + 14), 28, 32);
        Assert.Equal(6, Lines(TimeSpan.FromMinutes(10), 36));
        Assert.Equal(24, Lines(TimeSpan.FromHours(1), 24));
        Assert.StartsWith("Error: ", _logger.Lines[^1], StringComparison.Ordinal);
        Assert.Contains("is no longer accepted: CN=server.global.nomad expired at", _logger.Lines[^1], StringComparison.Ordinal);
        Assert.True(certificates.TimeLeft < TimeSpan.Zero);

        // Returns the number of new lines after some checks.
        int Lines(TimeSpan pause, int checks)
        {
            int before = _logger.Lines.Count;
            _time.Pass(checks, pause);
            return _logger.Lines.Count - before;
        }
    }

    [Fact]
    public async Task Renewal_under_load_loses_nothing()
    {
        TlsOptions options = _authority.Issue();
        using TlsCertificates certificates = Open(options);
        ConcurrentQueue<ulong> rounds = new();
        await using TcpTransport a = new(TcpHarness.Defaults with { Certificates = certificates }, _ => { });
        await using TcpTransport b =
            new(TcpHarness.Defaults with { Certificates = certificates }, envelope => rounds.Enqueue(Pings.RoundOf(envelope)));
        a.Start();
        b.Start();
        using StopSignal ended = new();
        Task sending = Task.Run(() =>
        {
            for (ulong round = 1; !ended.IsSet;)
            {
                round += a.TrySend(Pings.To(b.Address, round)) ? 1UL : 0;
            }
        });
        await MoreArriveAsync();

        using TestAuthority next = new("next authority");
        next.Write(options);
        await File.WriteAllTextAsync(options.CaFile, await File.ReadAllTextAsync(next.CaFile));
        _time.Pass(2);
        Assert.StartsWith("Information: Reloaded ", Assert.Single(_logger.Lines), StringComparison.Ordinal);
        await MoreArriveAsync();

        // New connections use the new certificates: this one trusts only the new authority.
        using TlsCertificates renewed = TlsCertificates.Open(options);
        await using TcpTransport c = new(TcpHarness.Defaults with { Certificates = renewed }, _ => { });
        c.Start();
        Assert.True(c.TrySend(Pings.To(b.Address, round: 0)));
        await Wait.UntilAsync(() => rounds.Contains(0UL));
        await MoreArriveAsync();
        ended.Set();
        await sending;
        ulong[] fromFirst = [.. rounds.Where(static round => round != 0)];
        Assert.Equal(Enumerable.Range(1, fromFirst.Length).Select(static round => (ulong)round), fromFirst);

        Task MoreArriveAsync()
        {
            int goal = rounds.Count + 1_000;
            return Wait.UntilAsync(() => rounds.Count >= goal);
        }
    }

    private TlsCertificates Open(TlsOptions options) =>
        TlsCertificates.Open(options, loggers: new LoggerFactory([_logger.AsProvider()]), time: _time);

    // Runs the periodic check once for each step, however long the step is.
    private sealed class CheckTime : TimeProvider
    {
        private DateTimeOffset _now = System.GetUtcNow();
        private Action _check = () => { };

        public override DateTimeOffset GetUtcNow() => _now;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            _check = () => callback(state);
            return base.CreateTimer(static _ => { }, null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        public void Pass(int checks, TimeSpan? pause = null)
        {
            for (int i = 0; i < checks; i++)
            {
                _now += pause ?? TimeSpan.FromSeconds(5);
                _check();
            }
        }
    }
}
