using System.Text.RegularExpressions;

namespace RaftSim.Integration.Tests.Tidy;

/// <summary>Keeps work that occupies the cores away from the tests of real-time clusters.</summary>
public sealed partial class TidySchedulingTests
{
    [Fact]
    public void Classes_that_start_processes_or_compute_are_exclusive()
    {
        string[] busy =
        [
            .. SourceTree.Find("*Tests.cs", "tests/RaftSim.Integration.Tests")
                .Where(static file => !file.Contains("/Tidy/", StringComparison.Ordinal) && Busy().IsMatch(Golden.Read(file))),
        ];
        Assert.NotEmpty(busy);
        Assert.DoesNotContain(
            busy, static file => !Golden.Read(file).Contains("[Collection(Exclusive.Name)]", StringComparison.Ordinal));
    }

    [GeneratedRegex(
        @"ChildServer\.(Start|Run)\(|\b(ProcessCluster|Fuzz|ServiceTest)\b|PageCode[ (]", RegexOptions.ExplicitCapture)]
    private static partial Regex Busy();
}
