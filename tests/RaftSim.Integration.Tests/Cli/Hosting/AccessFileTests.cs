using System.Text;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the file of tokens and policies that <c>--acl-file</c> names.</summary>
[Deterministic]
public sealed class AccessFileTests : IDisposable
{
    private const string Good = """
        {
          // Comments may stay. Version 0.1.0 also accepted a name twice, and any type for a token with policies.
          "Tokens": [],
          "Policies": { "board": "operator { policy = \"read\" }" },
          "Tokens": [ { "Type": "reader", "Secret": "0b6bd372-5a2c-4bd4-a8c1-6f0d9e1d0d3a", "Policies": [ "board" ] } ],
        }
        """;

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [Extended]
    public async Task The_tokens_of_a_file_are_accepted(string encoding)
    {
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "acl.json"), Good, Encoding.GetEncoding(encoding));
        await using InProcess run = InProcess.Start(
            _directory.Path, "cluster", "--ephemeral", "--servers", "1", "--base-port", "0", "--acl-file", "acl.json");
        string address = await run.Out.WaitForUrlAsync();
        string[] get = ["operator", "autopilot", "get-config", "-address", address];

        (_, string refused) = await InProcess.EndAsync(1, _directory.Path, null, get);
        (string config, _) = await InProcess.EndAsync(
            0, _directory.Path, null, [.. get, "-token", "0b6bd372-5a2c-4bd4-a8c1-6f0d9e1d0d3a"]);

        Assert.Contains("Permission denied", refused, StringComparison.Ordinal);
        Assert.Contains("CleanupDeadServers", config, StringComparison.Ordinal);
        Assert.Equal(0, await run.InterruptAsync());
    }

    [Theory]
    [InlineData("""{"Policies":{"a":"operator { policy = \"reed\" }"}}""", "policy \"a\": operator: policy \"reed\" must be")]
    [InlineData("""{"Tokens":[{"Name":"a","Secret":"short","Type":"management"}]}""", "Secret must have at least 16 characters")]
    [InlineData("""{"Token":[]}""", "'Token'")]
    [InlineData("""{"Tokens":[{"Type":"managment"}]}""", "Type \"managment\": must be client or management")]
    [InlineData("""{"Tokens":[{"Secret":"sixteen-letters!","Type":"Management"},{}]}""", "token 2: ")]
    [InlineData("""{"Tokens":[{"Name": first, "Secret":"never-to-be-shown"}]}""", "A string must be in quotes. Line 1")]
    [InlineData(null, "Could not find file")]
    public async Task A_wrong_file_is_reported(string? text, string rule)
    {
        if (text is not null)
        {
            await File.WriteAllTextAsync(Path.Combine(_directory.Path, "acl.json"), text);
        }

        string line = await InProcess.FailAsync(
            _directory.Path, null, "cluster", "--ephemeral", "--base-port", "0", "--acl-file", "acl.json");

        Assert.StartsWith("error: --acl-file acl.json: ", line, StringComparison.Ordinal);
        Assert.Contains(rule, line, StringComparison.Ordinal);
        Assert.DoesNotContain("never-to-be-shown", line, StringComparison.Ordinal);
    }
}
