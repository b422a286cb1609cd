using Microsoft.CodeAnalysis;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>Tests the C# code in the documents.</summary>
[TestGroup(TestGroup.CpuBound)]
public sealed class SnippetTests
{
    /// <summary>Every page that has C# code.</summary>
    public static TheoryData<string> Pages => [.. WithCode()];

    [Theory]
    [MemberData(nameof(Pages))]
    public void Code_of_a_page_compiles(string page) => Assert.Empty(new PageCode(page).Errors());

    // Their own project sees internals. The first is the golden file of the test that --shrink writes.
    [Theory]
    [InlineData("tests/RaftSim.Simulation.Tests/Worlds/Seed708Tests.cs")]
    [InlineData("tests/RaftSim.Simulation.Tests/SampleTests.cs")]
    public void A_test_that_users_copy_compiles_in_their_project(string file) => Assert.Empty(
        UserProject.Compile("Tests", false, [UserProject.Parse("global using Xunit;"), UserProject.Parse(Golden.Read(file))])
            .GetDiagnostics().Where(static found => found.Severity == DiagnosticSeverity.Error));

    [Theory]
    [InlineData("docs/guides/LIBRARY.md", """session.ApplyAsync(new Put("sea", "green"))""", """session.ApplyAsync("sea")""")]
    [InlineData("docs/guides/FAULT_TESTS.md", "Gen.Constant(new Withdraw(7))", "Gen.Constant(7)")]
    public void A_command_of_another_type_does_not_compile(string page, string right, string wrong) =>
        Assert.NotEmpty(new PageCode(page, code => code.Replace(right, wrong, StringComparison.Ordinal)).Errors());

    [Theory]
    [InlineData("Account.cs")]
    [InlineData("AccountTests.cs")]
    public void The_guide_shows_the_tested_example(string file) => Assert.Contains(
        Golden.Read($"examples/fault-property/{file}"), Golden.Read("docs/guides/FAULT_TESTS.md"), StringComparison.Ordinal);

    private static IEnumerable<string> WithCode() =>
        PageBlock.Pages.Where(static page => PageCode.Texts(page, "csharp").Count > 0);
}
