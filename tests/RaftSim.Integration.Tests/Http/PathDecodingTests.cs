using System.Net;
using RaftSim.Integration.Tests.Cli;

namespace RaftSim.Integration.Tests.Http;

/// <summary>Tests that a path is percent-decoded exactly once, on a real web server.</summary>
public sealed class PathDecodingTests
{
    [Fact]
    public async Task A_name_that_is_encoded_twice_is_another_name()
    {
        await using InProcess server =
            InProcess.Start(".", "server --name s1 --ephemeral --http 127.0.0.1:0 --rpc 127.0.0.1:0".Split(' '));
        string url = (await server.Out.WaitForAsync("http://")).Split(' ')
            .Single(static word => word.StartsWith("http", StringComparison.Ordinal));
        await InProcess.EndAsync(0, ".", null, "var", "put", "-address", url, "app/admin/key", "k=v");
        using HttpClient client = new(new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false });
        (string Path, bool IsFound)[] cases =
        [
            ("app%2Fadmin%2fkey", true), ("%61pp/admin/key", true), ("/app%2Fadmin//key", true), ("x%25/../app/admin/key", true),
            ("app%252Fadmin%252Fkey", false), ("app%2Fadmin%252fkey", false), ("app%25%32%46admin/key", false),
            ("%2561pp/admin/key", false), ("/app%252Fadmin/key", false), ("/%2561pp/admin/key", false),
            ("app%252Fadmin/x%2F/../key", false), ("app%%32%46admin%%32%46key", false), ("app%2%46admin/key", false),
        ];

        foreach ((string path, bool isFound) in cases)
        {
            Assert.Equal((path, isFound), (path, await GetAsync("/v1/var/" + path) == HttpStatusCode.OK));
        }

        async Task<HttpStatusCode> GetAsync(string target)
        {
            using HttpResponseMessage reply = await client.GetAsync(
                new Uri(url + target, new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true }));
            return reply.Headers.Location is { } next ? await GetAsync(next.OriginalString) : reply.StatusCode;
        }
    }
}
