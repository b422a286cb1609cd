using System.Net;
using System.Text;

namespace RaftSim.Client;

/// <summary>
/// The body of a write, which may be empty. <see cref="HttpClient"/> silently retries a request without content when the
/// connection closes, and the caller would not learn that the first attempt may have been applied.
/// </summary>
internal sealed class WriteContent : ByteArrayContent
{
    private volatile bool _isSent;

    public WriteContent(string? json)
        : base(Encoding.UTF8.GetBytes(json ?? "")) =>
        Headers.ContentType = json is null ? null : new("application/json", Encoding.UTF8.WebName);

    /// <summary>Whether sending has started. Until then, the write has certainly not been applied.</summary>
    public bool IsSent => _isSent;

    /// <inheritdoc/>
    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context)
    {
        _isSent = true;
        return base.SerializeToStreamAsync(stream, context);
    }
}
