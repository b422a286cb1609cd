using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using RaftSim.Cli.Commands.Vars;
using RaftSim.Client;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests what the <c>var</c> commands print for large variables and long lists.</summary>
[TestGroup(TestGroup.CpuBound)]
public sealed class VarOutputTests : IDisposable
{
    private static readonly string[] _pieces =
    [
        "a", "Z", "7", "_", "-", ".", " ", "$", "${", "{", "}", "%{", "\"", "\\", "\\n", "#", "//", "/*", "<<E", "=", "@", "<",
        "true", "\0", "\u0001", "\t", "\n", "\r", "\f", "\u007f", "\u0085", "\u00a0", "é", "e\u0301", "\u200d", "\u2028",
        "\u202e", "\u0663", "字", "\ufeff", "\ufffd", "\uffff", "😀", "\U000e0001",
    ];

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("hcl")]
    [InlineData("json")]
    public async Task Put_takes_back_what_get_prints(string format)
    {
        Prng random = new(1);
        for (int run = 0; run < 24; run++)
        {
            Dictionary<string, string> items = DrawItems(random, keyPieces: 2 + (run % 4), valuePieces: run % 3 * run);
            string stored = new VarData { Namespace = "default", Path = "a", Items = items }.ToJson()
                .Insert(1, "\"CreateIndex\":7,\"ModifyIndex\":7,");
            await using ScriptedServer server = await ScriptedServer.StartAsync("200 " + stored, ScriptedServer.Success);
            await using StringWriter printed = new();
            await InProcess.EndAsync(
                0, _directory.Path, real => real with { Out = printed }, "var", "get", server.Option, "-out", format, "a");
            await File.WriteAllTextAsync(Path.Combine(_directory.Path, "a." + format), printed.ToString());

            await InProcess.EndAsync(0, _directory.Path, null, "var", "put", server.Option, "@a." + format);

            string[] request = server.Requests[^1].Split(' ', 3);
            Assert.Equal("/v1/var/a?cas=7", request[1]);
            Assert.True(VarData.HaveSameItems(new() { Items = items }, VarInput.Parse(request[2], isHcl: false)), $"run {run}");
        }
    }

    [Fact]
    public async Task A_long_list_is_read_in_pages_and_printed_as_one()
    {
        await using WebApplication web = await ServeListAsync();

        (string json, _) = await InProcess.EndAsync(
            0, _directory.Path, null, "var", "list", "-address=" + web.Urls.Single(), "-out", "json");

        Assert.Equal(
            Enumerable.Range(0, 3_000).Select(static number => $"v{number}"),
            JsonNode.Parse(json)!.AsArray().Select(static variable => (string)variable!["Path"]!));
    }

    private static Task<WebApplication> ServeListAsync() => TestWeb.ServeAsync(context =>
    {
        int first = int.Parse("0" + context.Request.Query["next_token"], null);
        IEnumerable<string> page = Enumerable.Range(first, int.Parse("0" + context.Request.Query["per_page"], null))
            .Select(static number => $$"""{"Namespace":"default","Path":"v{{number}}","CreateIndex":7,"ModifyIndex":7}""");
        context.Response.Headers["X-Nomad-NextToken"] = first < 2_000 ? $"{first + 1_000}" : null;
        return context.Response.WriteAsync($"[{string.Join(',', page)}]", context.RequestAborted);
    });

    // One long key, and then as many items as a variable can hold.
    private static Dictionary<string, string> DrawItems(Prng random, int keyPieces, int valuePieces)
    {
        string longKey = Draw(3_000);
        Dictionary<string, string> items = new(StringComparer.Ordinal) { [longKey] = "" };
        int bytes = Encoding.UTF8.GetByteCount(longKey);
        for (int attempt = 0; attempt < 15_000 && bytes < VariableRules.ItemBytesMax - 400; attempt++)
        {
            (string key, string value) = (Draw(keyPieces), Draw(valuePieces));
            bytes += items.TryAdd(key, value) ? Encoding.UTF8.GetByteCount(key + value) : 0;
        }

        return items;

        string Draw(int piecesMax) => string.Concat(Enumerable.Range(0, (int)random.Below((ulong)piecesMax + 1))
            .Select(_ => _pieces[random.Below((ulong)_pieces.Length)]));
    }
}
