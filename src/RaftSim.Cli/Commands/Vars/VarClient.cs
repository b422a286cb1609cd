using System.CommandLine;
using System.Text.Json;
using System.Text.RegularExpressions;
using RaftSim.Cli.Output;

namespace RaftSim.Cli.Commands.Vars;

/// <summary>Sends the requests about variables, and repeats them while the cluster has no leader or the server is away.</summary>
internal sealed partial class VarClient(ParseResult parsed, Terminal terminal) : IDisposable
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan _lookUp = TimeSpan.FromSeconds(2);

    private readonly OperatorClient _client = ApiOptions.Connect(parsed, terminal);
    private bool _hasAnswered;

    /// <summary>Whether an attempt of the last request may have been carried out although its answer is missing.</summary>
    public bool IsInDoubt { get; private set; }

    /// <summary>The timestamp at which the last attempt began.</summary>
    public long LastSent { get; private set; }

    [GeneratedRegex(
        "No cluster leader|Not ready to serve|the query timed out| is not running$", RegexOptions.None,
        matchTimeoutMilliseconds: -1)]
    private static partial Regex NothingDone { get; }

    // The first two are RaftSim's texts, the others Nomad's.
    [GeneratedRegex(
        "outcome unknown|shutting down|leadership|not the leader|failed to get conn|EOF$",
        RegexOptions.None, matchTimeoutMilliseconds: -1)]
    private static partial Regex MaybeDone { get; }

    /// <summary>Returns the URL path of a variable.</summary>
    public static string PathOf(string? path) => "/v1/var/" + path;

    /// <summary>Whether the same request may succeed later.</summary>
    public static bool IsPassing(ApiReply reply) =>
        reply.Status is ApiReply.NotSent or ApiReply.Lost or 429 or (>= 502 and <= 504)
        || (reply.Status is 500 && (NothingDone.IsMatch(reply.Body) || MaybeDone.IsMatch(reply.Body)));

    /// <summary>Returns the variable in the reply to a read, or <see langword="null"/> if there is no such variable.</summary>
    public VarData? Found(ApiReply reply, string failure) =>
        reply.Status is 404 && reply.Body.StartsWith("variable not found", StringComparison.Ordinal)
            ? null
            : Read<VarData>(reply, failure);

    /// <summary>Returns the body of a reply with the expected status. Any other reply is an error.</summary>
    /// <typeparam name="T">A variable, or a list of them.</typeparam>
    public T Read<T>(ApiReply reply, string failure, int status = 200)
    {
        try
        {
            return reply.Status == status ? VarData.Read<T>(reply.Body) : throw Error(reply, failure);
        }
        catch (JsonException)
        {
            throw UsageException.Whole($"{failure}{_client.Address} did not respond like a RaftSim server");
        }
    }

    /// <summary>Returns the error for a reply that the caller did not expect.</summary>
    public UsageException Error(ApiReply reply, string failure) => UsageException.Whole(failure + reply switch
    {
        { Status: 404, Body: "" } => $"the server at {_client.Address} has no variables: upgrade it",
        _ when IsInDoubt && !reply.Problem.Contains("outcome unknown", StringComparison.Ordinal) =>
            "outcome unknown: " + reply.Problem,
        _ => reply.Problem.Replace("RPC Error:: 400,", "", StringComparison.Ordinal),
    });

    /// <summary>Sends a request until it gets a lasting answer or its retries end, and returns the last reply.</summary>
    public async Task<ApiReply> SendAsync(
        HttpMethod method, string path, VarData? body, Retries retries, CancellationToken cancellation)
    {
        IsInDoubt = false;
        long start = terminal.Time.GetTimestamp();
        for (int retried = 0; ; retried++)
        {
            LastSent = terminal.Time.GetTimestamp();
            ApiReply reply = await ExchangeAsync(method, path, body?.ToJson(), retries.Attempt, cancellation);
            if (!IsPassing(reply))
            {
                return reply;
            }

            IsInDoubt |= method != HttpMethod.Get && reply.Status != ApiReply.NotSent && !NothingDone.IsMatch(reply.Body);
            bool hasMoved = await MoveToRunningServerAsync(cancellation);

            // An address that has never answered is more likely wrong than away.
            if (!_hasAnswered || retried >= retries.Count || terminal.Time.GetElapsedTime(start) >= retries.Total)
            {
                return reply;
            }

            await (hasMoved ? Task.CompletedTask : PauseAsync(cancellation));
        }
    }

    /// <summary>Waits as long as between two attempts.</summary>
    public Task PauseAsync(CancellationToken cancellation) => Task.Delay(_pause, terminal.Time, cancellation);

    /// <inheritdoc/>
    public void Dispose() => _client.Dispose();

    private async Task<ApiReply> ExchangeAsync(
        HttpMethod method, string path, string? body, TimeSpan limit, CancellationToken cancellation)
    {
        ApiReply reply = await _client.ExchangeAsync(method, path, body, limit, cancellation);
        _hasAnswered |= reply.Headers is not null;
        return reply;
    }

    // In `raftsim cluster`, the port of a server that was killed, paused or cut off still lists the others. Only the port
    // changes, so that the token never goes to a host that the user has not named.
    private async Task<bool> MoveToRunningServerAsync(CancellationToken cancellation)
    {
        ApiReply reply = await ExchangeAsync(HttpMethod.Get, "/ui/lab", null, _lookUp, cancellation);
        LabServer[] servers;
        try
        {
            servers = [.. VarData.Read<Lab>(reply.Body).Servers?.OfType<LabServer>().Where(static one => one.Port > 0) ?? []];
        }
        catch (JsonException)
        {
            return false;
        }

        int port = new Uri(_client.Address).Port;
        if (Array.Find(servers, one => one.Port == port) is not { State: not "running" } asked
            || Array.Find(servers, static one => one.State is "running") is not { } other)
        {
            return false;
        }

        _client.MoveTo(other.Port);
        terminal.Error.WriteLine(PlainText.Cell($"{asked.Name} is {asked.State}; asking {other.Name} at {_client.Address}"));
        return true;
    }

    private sealed record Lab(LabServer?[]? Servers);

    private sealed record LabServer(string? Name, string? Http, string? State)
    {
        public int Port => Uri.TryCreate("http://" + Http, UriKind.Absolute, out Uri? address) ? address.Port : 0;
    }
}

/// <summary>How long a request is repeated.</summary>
/// <param name="Attempt">The longest wait for one answer.</param>
/// <param name="Total">The time after which no attempt begins.</param>
/// <param name="Count">The largest number of attempts after the first.</param>
internal sealed record Retries(TimeSpan Attempt, TimeSpan Total, int Count = int.MaxValue)
{
    /// <summary>Lasts for several elections. A server gives up on a request after 10 s.</summary>
    public static Retries Usual { get; } = new(TimeSpan.FromSeconds(12), TimeSpan.FromSeconds(20));
}
