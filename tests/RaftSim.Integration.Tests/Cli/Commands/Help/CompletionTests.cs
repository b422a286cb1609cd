using System.Globalization;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the suggestions of shells when a user presses Tab.</summary>
[Deterministic]
public sealed class CompletionTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("raftsim op", "operator")]
    [InlineData("raftsim operator raft ", "list-peers remove-peer transfer-leadership")]
    [InlineData("raftsim operator raft list-peers --st", "--stale")]
    [InlineData("raftsim operator raft list-peers -address=http://127.0.0.1:1 -st", "-stale")]
    [InlineData("raftsim cluster --engine ", "builtin dotnext")]
    [InlineData("raftsim cluster -engine=d", "-engine=dotnext")]
    [InlineData("raftsim cluster --data-dir ", "")]
    [InlineData("raftsim xyzzy", "")]
    [InlineData("raftsim", "")]
    public async Task Completion_continues_the_typed_line(string line, string words)
    {
        string length = line.Length.ToString(CultureInfo.InvariantCulture);
        (string output, string error) = await InProcess.EndAsync(
            0, _directory.Path, null, $"[suggest:{length}]", line + " what comes after the cursor");
        Assert.Equal((words, ""), (output.TrimEnd('\n').Replace('\n', ' '), error));
    }

    [Fact]
    public async Task Each_shell_has_a_script()
    {
        foreach (string shell in (string[])["bash", "zsh", "fish", "pwsh"])
        {
            (string script, _) = await InProcess.EndAsync(0, _directory.Path, null, "completion", shell);
            Assert.Contains("[suggest:", script, StringComparison.Ordinal);
            Assert.Contains($"raftsim completion {shell}", script, StringComparison.Ordinal);
        }
    }
}
