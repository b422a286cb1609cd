using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace RaftSim.Runtime;

/// <summary>
/// The certificates of a server. The files are reloaded within 10 s after a change, which affects new connections only. While
/// they are not valid, the previous certificates stay in use. The log warns before a certificate expires. All servers of a
/// process can share one instance. Thread-safe.
/// </summary>
public sealed partial class TlsCertificates : IDisposable
{
    /// <summary>The versions of TLS that servers support.</summary>
    internal const SslProtocols Versions = SslProtocols.Tls12 | SslProtocols.Tls13;

    private static readonly TimeSpan _checkInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _warningWindow = TimeSpan.FromDays(30);

    private readonly ILogger _logger;
    private readonly TimeProvider _time;
    private readonly Lock _checkGate = new();
    private readonly ITimer _timer;
    private string _loadedContent;
    private string _latestContent;

    // New files that are not valid yet, and from when they are.
    private (string Content, DateTimeOffset From) _notYetValid = ("", default);
    private volatile TlsFiles _inUse;
    private DateTimeOffset _warnedAt = DateTimeOffset.MinValue;

    private TlsCertificates(TlsOptions options, string region, TlsFiles files, ILogger logger, TimeProvider time)
    {
        Options = options;
        Region = region;
        _logger = logger;
        _time = time;
        _loadedContent = TlsFiles.ContentOf(options);
        _latestContent = _loadedContent;
        _inUse = files;
        WarnIfExpiring();
        _timer = time.CreateTimer(_ => Watch(), null, _checkInterval, _checkInterval);
    }

    /// <summary>The settings, which must not change.</summary>
    public TlsOptions Options { get; }

    /// <summary>The region of the server.</summary>
    public string Region { get; }

    /// <summary>The earliest expiry in the certificate's chain, including its CA.</summary>
    public DateTimeOffset ExpiresAt => _inUse.Chain.FirstToExpire.NotAfter;

    /// <summary>The time until <see cref="ExpiresAt"/>; negative after it.</summary>
    internal TimeSpan TimeLeft => ExpiresAt - _time.GetUtcNow();

    /// <summary>Why the certificate or one of its CAs is not valid now; <see langword="null"/> if all are.</summary>
    internal string? ValidityError => _inUse.Chain.ValidityError(_time.GetUtcNow());

    /// <summary>
    /// Reads the files, and watches them until the instance is disposed. Throws <see cref="ArgumentException"/> with the value
    /// and the rule when a setting or a file is not valid.
    /// </summary>
    /// <param name="options">The settings.</param>
    /// <param name="region">The region of the server.</param>
    /// <param name="loggers">Creates the logger; <see langword="null"/> for no logging.</param>
    /// <param name="time">The source of time; <see langword="null"/> for the system's.</param>
    public static TlsCertificates Open(
        TlsOptions options, string region = "global", ILoggerFactory? loggers = null, TimeProvider? time = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        TlsFiles files = TlsFiles.Read(options, region);
        if (files.Context is null || files.Problems.Count > 0)
        {
            throw new ArgumentException(
                files.Problems.FirstOrDefault($"{nameof(options.CertFile)} \"\": must be given"), nameof(options));
        }

        ILogger logger = (loggers ?? NullLoggerFactory.Instance).CreateLogger<TlsCertificates>();
        return new(options, region, files, logger, time ?? TimeProvider.System);
    }

    /// <summary>Stops watching the files. Open connections continue.</summary>
    public void Dispose() => _timer.Dispose();

    /// <summary>Reloads the files immediately. Returns whether they are now in use; if not, the reason is logged.</summary>
    internal bool Reload()
    {
        lock (_checkGate)
        {
            return Load(TlsFiles.ContentOf(Options), _time.GetUtcNow());
        }
    }

    /// <summary>Returns the TLS options for an inbound connection from another server.</summary>
    /// <param name="reject">Called with the reason when the certificate of the other server is not accepted.</param>
    internal SslServerAuthenticationOptions ListenerOptions(Action<string> reject) =>
        ServerOptions(_inUse, isMutual: true, RequiredName, reject);

    /// <summary>Returns the TLS options for a connection to the HTTP API.</summary>
    /// <param name="reject">Called with the reason when the certificate of the client is not accepted.</param>
    internal SslServerAuthenticationOptions HttpsOptions(Action<string> reject) =>
        ServerOptions(_inUse, Options.VerifyHttpsClient, name: null, reject);

    /// <summary>Returns the TLS options for a connection to another server.</summary>
    /// <param name="reject">Called with the reason when the certificate of the other server is not accepted.</param>
    internal SslClientAuthenticationOptions DialerOptions(Action<string> reject)
    {
        TlsFiles inUse = _inUse;
        return new()
        {
            TargetHost = RequiredName ?? "",
            EnabledSslProtocols = Versions,
            ClientCertificateContext = inUse.Context,
            CertificateChainPolicy = TlsTrust.NewPolicy(),
            AllowTlsResume = false,
            AllowRenegotiation = false,
            RemoteCertificateValidationCallback = Validator(inUse, TlsChain.ServerAuthentication, RequiredName, reject),
        };
    }

    private string? RequiredName => Options.VerifyServerHostname ? TlsFiles.ServerName(Region) : null;

    private SslServerAuthenticationOptions ServerOptions(TlsFiles inUse, bool isMutual, string? name, Action<string> reject) =>
        new()
    {
        EnabledSslProtocols = Versions,
        ServerCertificateContext = inUse.Context,
        ClientCertificateRequired = isMutual,
        CertificateChainPolicy = isMutual ? TlsTrust.NewPolicy() : null,

        // A resumed session would not check the certificate again.
        AllowTlsResume = !isMutual,
        AllowRenegotiation = false,
        RemoteCertificateValidationCallback = isMutual ? Validator(inUse, TlsChain.ClientAuthentication, name, reject) : null,
    };

    private RemoteCertificateValidationCallback Validator(TlsFiles inUse, string usage, string? name, Action<string> reject) =>
        (_, certificate, chain, _) =>
        {
            string? reason = "it has no certificate";
            if (certificate is X509Certificate2 presented && chain is not null)
            {
                // The platform puts the other certificates that were sent into the extra store.
                reason = inUse.Trust.TrustError(presented, chain.ChainPolicy.ExtraStore, usage, _time.GetUtcNow());
                if (name is not null)
                {
                    reason ??= TlsTrust.HostnameError(presented, name);
                }
            }
            if (reason is not null)
            {
                reject(reason);
            }

            return reason is null;
        };

    private static string FormatTime(DateTimeOffset time) => TlsChain.FormatTime(time);

    // Called by the timer, which can begin again before the last call has ended.
    private void Watch()
    {
        if (_checkGate.TryEnter())
        {
            try
            {
                ReloadIfChanged();
                WarnIfExpiring();
            }
            finally
            {
                _checkGate.Exit();
            }
        }
    }

    private void ReloadIfChanged()
    {
        string content = TlsFiles.ContentOf(Options);

        // The files are replaced one after the other, so they are loaded only once they are unchanged between two checks.
        bool isStable = string.Equals(content, _latestContent, StringComparison.Ordinal);
        _latestContent = content;
        DateTimeOffset now = _time.GetUtcNow();
        bool isTooEarly = now < _notYetValid.From && string.Equals(content, _notYetValid.Content, StringComparison.Ordinal);
        if (isStable && !isTooEarly && !string.Equals(content, _loadedContent, StringComparison.Ordinal))
        {
            _ = Load(content, now);
        }
    }

    private bool Load(string content, DateTimeOffset now)
    {
        TlsFiles files = TlsFiles.Read(Options, Region);
        if (files.Problems.Count == 0 && files.Chain.ValidFrom > now)
        {
            _notYetValid = (content, files.Chain.ValidFrom);
            Log.Kept(_logger, $"the new one is valid only from {FormatTime(files.Chain.ValidFrom)}");
            return false;
        }

        _loadedContent = content;
        string? problem = files.Problems.Count > 0 ? files.Problems[0] : null;
        if (problem is null && files.Chain.FirstToExpire.NotAfter < now && TimeLeft > TimeSpan.Zero)
        {
            problem = $"the new one expired at {FormatTime(files.Chain.FirstToExpire.NotAfter)}";
        }
        if (problem is not null)
        {
            Log.Kept(_logger, problem);
            return false;
        }

        _inUse = files;
        _warnedAt = DateTimeOffset.MinValue;
        Log.Loaded(_logger, Options.CertFile, FormatTime(ExpiresAt));
        return true;
    }

    // Warns once a day, and on the last day and afterwards once an hour. The first warning comes 30 days before expiry, or in
    // the last quarter of the lifetime if that is shorter.
    private void WarnIfExpiring()
    {
        TlsCertInfo validity = _inUse.Chain.FirstToExpire;
        DateTimeOffset now = _time.GetUtcNow();
        TimeSpan left = validity.NotAfter - now;
        TimeSpan quarter = (validity.NotAfter - validity.NotBefore) / 4;
        TimeSpan interval = left < TimeSpan.FromDays(1) ? TimeSpan.FromHours(1) : TimeSpan.FromDays(1);
        TimeSpan window = quarter < _warningWindow ? quarter : _warningWindow;
        if (left > window || now - _warnedAt < interval)
        {
            return;
        }

        _warnedAt = now;
        if (left > TimeSpan.Zero)
        {
            Log.Expires(_logger, Options.CertFile, FormatTime(validity.NotAfter), validity.Subject);
        }
        else
        {
            Log.Expired(_logger, Options.CertFile, validity.Subject, FormatTime(validity.NotAfter));
        }
    }

    private static partial class Log
    {
        [LoggerMessage(120, LogLevel.Warning, "{File} can be used only until {Time}, when {Subject} expires")]
        public static partial void Expires(ILogger logger, string file, string time, string subject);

        [LoggerMessage(121, LogLevel.Error, "{File} is no longer accepted: {Subject} expired at {Time}")]
        public static partial void Expired(ILogger logger, string file, string subject, string time);

        [LoggerMessage(122, LogLevel.Information, "Reloaded {File} for new connections; it can be used until {Time}")]
        public static partial void Loaded(ILogger logger, string file, string time);

        [LoggerMessage(123, LogLevel.Error,
            "Keeping the previous certificate, because the changed files are not valid: {Problem}")]
        public static partial void Kept(ILogger logger, string problem);
    }
}
