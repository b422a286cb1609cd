using System.Net;
using RaftSim.Cli;
using RaftSim.Client;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests that input is counted as it is read, and that a small heap suffices to refuse it.</summary>
[TestGroup(TestGroup.CpuBound)]
public sealed class InputLimitTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void The_limit_itself_is_allowed()
    {
        using MemoryStream fitting = new(new byte[100_000]);
        using MemoryStream larger = new(new byte[100_001]);
        Assert.Equal(100_000, SizeLimitedInput.TryRead(fitting, 100_000)!.Length);
        Assert.Null(SizeLimitedInput.TryRead(larger, 100_000));
    }

    [Fact]
    public void Lines_may_have_any_usual_end()
    {
        using StringReader input = new("a\r\nb\rc\n\nd\u2028e");
        Assert.Equal(["a", "b", "c", "", "d\u2028e"], InputText.ReadLines(input, "input"));
    }

    [Theory]
    [InlineData("simulate merge big", "0123456789", 20, "big: must be at most 16 MiB")]
    [InlineData("autopilot evaluate --table policy --input big", "0123456789", 20, "line 1: must be at most 4000000 characters")]
    [InlineData("what-if big", "a line of a log\n", 16, "big: line 1, column 1")]
    [InlineData("simulate --scenario big", "a line of a log\n", 16, "big: line 1, column 1")]
    [InlineData("what-if big", "only request 1\n", 15, "out of memory at the heap limit of 128 MiB")]
    [Slow]
    public async Task A_small_heap_gets_one_line(string command, string unit, int mebibytes, string cause)
    {
        string text = string.Concat(Enumerable.Repeat(unit, (mebibytes << 20) / unit.Length));
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "big"), text);
        Dictionary<string, string> runtime = new() { ["DOTNET_GCHeapHardLimit"] = "8000000" };

        await using ChildServer run = ChildServer.Start(_directory.Path, runtime, command.Split(' '));

        Assert.Equal(1, await run.EndAsync());
        Assert.Contains(cause, Assert.Single(run.Error.Text.TrimEnd().Split('\n')), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_huge_response_is_refused_at_once()
    {
        using HugeResponses handler = new();
        using ClusterClient client = new(new ClusterClientOptions { Address = "http://127.0.0.1:1", Handler = () => handler });

        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => client.GetVariableAsync("a"));

        Assert.Contains("is too large: its body must be at most", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(1, handler.Requests);
    }

    private sealed class HugeResponses : HttpMessageHandler
    {
        public int Requests { get; private set; }

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Requests++;
            StreamContent content = new(Stream.Null) { Headers = { ContentLength = (1 << 30) + 1 } };
            return Task.FromResult(new HttpResponseMessage(HttpStatusCode.OK) { Content = content });
        }
    }
}
