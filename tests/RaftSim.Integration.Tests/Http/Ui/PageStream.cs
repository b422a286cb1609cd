using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;

namespace RaftSim.Integration.Tests.Http.Ui;

/// <summary>Reads the event stream of the live page, as a browser does.</summary>
internal sealed class PageStream(HttpResponseMessage response, StreamReader reader) : IAsyncDisposable
{
    public static async Task<PageStream> OpenAsync(ApiServer api, params (string Name, string Value)[] headers)
    {
        using HttpRequestMessage request = new(HttpMethod.Get, "/ui/state");
        request.Headers.Accept.Add(new("text/event-stream"));
        foreach ((string name, string value) in headers)
        {
            request.Headers.Add(name, value);
        }

        HttpResponseMessage response = await api.Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        Assert.Equal("text/event-stream", response.Content.Headers.ContentType?.ToString());
        Assert.Equal("no", Assert.Single(response.Headers.GetValues("X-Accel-Buffering")));
        return new(response, new StreamReader(await response.Content.ReadAsStreamAsync()));
    }

    /// <summary>The next message of a kind; fails when the stream ends.</summary>
    public Task<JsonNode> NextAsync(string kind) => ReadAsync(kind).FirstAsync().AsTask().DefaultTimeout(kind);

    /// <summary>Reads until the current state meets a condition; fails when the stream ends.</summary>
    public Task<JsonNode> UntilAsync(Func<JsonNode, bool> holds, [CallerArgumentExpression(nameof(holds))] string what = "") =>
        ReadAsync("Now").FirstAsync(holds).AsTask().DefaultTimeout(what);

    /// <summary>Reads until the server ends the stream.</summary>
    public Task EndAsync() => reader.ReadToEndAsync().DefaultTimeout();

    public ValueTask DisposeAsync()
    {
        reader.Dispose();
        response.Dispose();
        return ValueTask.CompletedTask;
    }

    private async IAsyncEnumerable<JsonNode> ReadAsync(string kind)
    {
        while (await reader.ReadLineAsync() is { } line)
        {
            if (line.StartsWith("data: ", StringComparison.Ordinal)
                && JsonNode.Parse(line["data: ".Length..])![kind] is { } found)
            {
                yield return found;
            }
        }
    }
}
