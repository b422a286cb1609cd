using System.Net;
using System.Net.Sockets;
using System.Text;

namespace RaftSim.Integration.Tests.Load;

/// <summary>Many concurrent clients, each with its own connection.</summary>
internal static class ClientBurst
{
    // If more callers connect than a port can queue, the system repeats some attempts after longer and longer pauses,
    // up to minutes.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Opens all connections at once, distributed over the addresses. Sends a request on each, and reads until the
    /// other side closes it. Returns how often each first line was received, with an empty line for connections that
    /// were closed without a reply.
    /// </summary>
    public static async Task<SortedDictionary<string, int>> AskAsync(
        int callers, IReadOnlyList<IPEndPoint> addresses, Func<int, byte[]> request)
    {
        using CancellationTokenSource patience = new(Timeout);
        string[] replies = await Task.WhenAll(Enumerable.Range(0, callers).Select(i =>
            AskAsync(addresses[i % addresses.Count], request(i), patience.Token)));
        return new(replies.CountBy(reply => reply).ToDictionary(StringComparer.Ordinal), StringComparer.Ordinal);
    }

    private static async Task<string> AskAsync(IPEndPoint address, byte[] request, CancellationToken patience)
    {
        using TcpClient client = new();
        string first = "";
        try
        {
            await client.ConnectAsync(address, patience);
            NetworkStream stream = client.GetStream();
            await stream.WriteAsync(request, patience);
            using StreamReader reader = new(stream, Encoding.Latin1);
            first = await reader.ReadLineAsync(patience) ?? "";
            string rest = await reader.ReadToEndAsync(patience);

            // For a server error, includes the reason.
            return first.Contains(" 500 ", StringComparison.Ordinal) ? first + rest[rest.LastIndexOf('\n')..].TrimStart() : first;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            // The connection was closed before all bytes had been read, possibly after a reply.
            return first;
        }
        catch (OperationCanceledException)
        {
            return "gave up";
        }
    }
}
