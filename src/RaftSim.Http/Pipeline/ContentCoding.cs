using System.IO.Compression;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace RaftSim.Http;

/// <summary>The compression of a body.</summary>
internal enum ContentCoding
{
    /// <summary>No compression.</summary>
    Identity,

    /// <summary>RFC 1952.</summary>
    Gzip,

    /// <summary>RFC 1951, without the zlib wrapper, as Go programs send it.</summary>
    Deflate,
}

/// <summary>Chooses and applies a compression in the same way as Nomad's handler: for any status and any size.</summary>
internal static class ContentCodings
{
    private const string VaryValue = "Accept-Encoding";

    // The compressed form of an empty body. .NET writes no bytes at all for it. Go writes a header, one empty stored
    // block and a trailer of zeros.
    private static readonly byte[] EmptyDeflate = [0x01, 0x00, 0x00, 0xff, 0xff];

    private static readonly byte[] EmptyGzip =
        [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff, .. EmptyDeflate, 0, 0, 0, 0, 0, 0, 0, 0];

    /// <summary>
    /// Chooses the first token that is exactly <c>gzip</c> or <c>deflate</c>; a token with <c>;q=</c> does not match.
    /// Returns no compression if the request asks to upgrade the connection.
    /// </summary>
    public static ContentCoding Choose(IHeaderDictionary request)
    {
        if (request.AcceptEncoding.Count == 0 || !StringValues.IsNullOrEmpty(request.Upgrade))
        {
            return ContentCoding.Identity;
        }

        // Nomad reads only the first of several header lines, although they mean the same as one line with commas.
        foreach (string part in request.AcceptEncoding.ToString().Split(','))
        {
            switch (part.Trim())
            {
                case "gzip":
                    return ContentCoding.Gzip;
                case "deflate":
                    return ContentCoding.Deflate;
            }
        }

        return ContentCoding.Identity;
    }

    /// <summary>Sets <c>Vary</c> on every response, and <c>Content-Encoding</c> if the body is compressed.</summary>
    public static void SetHeaders(IHeaderDictionary response, ContentCoding coding)
    {
        // Adds to the header instead of replacing it, because the host application may vary its responses by other headers
        // (CORS adds Origin).
        StringValues vary = response.Vary;
        if (vary.Count == 0)
        {
            response.Vary = VaryValue;
        }
        else if (!vary.Any(line => line!.Contains(VaryValue, StringComparison.OrdinalIgnoreCase)))
        {
            response.Vary = StringValues.Concat(vary, VaryValue);
        }

        if (coding != ContentCoding.Identity)
        {
            response.ContentEncoding = coding == ContentCoding.Gzip ? "gzip" : "deflate";
        }
    }

    /// <summary>Compresses a body. An empty body becomes a short valid stream.</summary>
    public static ReadOnlyMemory<byte> Encode(ReadOnlyMemory<byte> body, ContentCoding coding)
    {
        if (coding == ContentCoding.Identity)
        {
            return body;
        }

        if (body.IsEmpty)
        {
            return coding == ContentCoding.Gzip ? EmptyGzip : EmptyDeflate;
        }

        using MemoryStream sink = new();
        using (Stream stream = Compress(sink, coding, CompressionLevel.Fastest))
        {
            stream.Write(body.Span);
        }

        return sink.ToArray();
    }

    /// <summary>Streams a file. Such files are already compressed, so the coding only wraps them.</summary>
    public static async Task CopyAsync(
        Stream file, HttpResponse response, ContentCoding coding, CancellationToken cancellation)
    {
        if (coding == ContentCoding.Identity)
        {
            response.ContentLength = file.Length - file.Position;
            await file.CopyToAsync(response.Body, cancellation).ConfigureAwait(false);
            return;
        }

        Stream coded = Compress(response.Body, coding, CompressionLevel.NoCompression);
        await using (coded.ConfigureAwait(false))
        {
            await file.CopyToAsync(coded, cancellation).ConfigureAwait(false);
        }
    }

    private static Stream Compress(Stream sink, ContentCoding coding, CompressionLevel level) => coding == ContentCoding.Gzip
        ? new GZipStream(sink, level, leaveOpen: true)
        : new DeflateStream(sink, level, leaveOpen: true);
}
