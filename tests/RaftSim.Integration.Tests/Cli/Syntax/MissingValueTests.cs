using RaftSim.Cli;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests that an option whose value is missing does not take the next option for it.</summary>
[Deterministic]
public sealed class MissingValueTests
{
    [Theory]
    [InlineData("storage init --data-dir --help", "--data-dir", "--help")]
    [InlineData("storage init -data-dir -h", "--data-dir", "-h")]
    [InlineData("storage init --data-dir --yes", "--data-dir", "--yes")]
    [InlineData("storage recover --data-dir s1 --peers -yes", "--peers", "-yes")]
    [InlineData("server --name s1 --data-dir --acl=true", "--data-dir", "--acl")]
    [InlineData("simulate --seed 1 --html --help", "--html", "--help")]
    [InlineData("var put -namespace -force a k=v", "--namespace", "-force")]
    [InlineData("var lock -ttl --help a true", "--ttl", "--help")]
    public void An_option_is_no_value(string line, string option, string next) =>
        Assert.StartsWith($"{option}: needs a value, but {next} follows it; ", ErrorOf(line), StringComparison.Ordinal);

    [Theory]
    [InlineData("storage init --data-dir=--help")]
    [InlineData("storage init --data-dir ./--help")]
    [InlineData("autopilot evaluate --table t --input -")]
    [InlineData("status -token -Zx9_a")]
    [InlineData("status -token --Zx9_a")]
    [InlineData("var lock a program -ttl --help")]
    [InlineData("var put -namespace=-force a k=v")]
    public void Other_values_may_begin_with_a_dash(string line) => Assert.Null(ErrorOf(line));

    [Fact]
    public async Task Nothing_is_created_for_a_missing_directory()
    {
        using TempDirectory directory = new();

        await InProcess.FailAsync(directory.Path, null, "storage", "init", "--data-dir", "--help");

        Assert.Empty(Directory.GetFileSystemEntries(directory.Path));
    }

    private static string? ErrorOf(string line)
    {
        Terminal terminal = new() { Out = TextWriter.Null, Error = TextWriter.Null, CurrentDirectory = "." };
        string[] args = line.Split(' ');
        return CommandLine.FindError(args, CommandLine.Parse(CommandLine.CreateRoot(terminal), args));
    }
}
