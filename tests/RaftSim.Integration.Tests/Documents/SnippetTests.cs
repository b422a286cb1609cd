namespace RaftSim.Integration.Tests.Documents;

/// <summary>Tests the C# code in the documents.</summary>
[TestGroup(TestGroup.CpuBound)]
public sealed class SnippetTests
{
    /// <summary>Every page that has C# code.</summary>
    public static TheoryData<string> Pages => [.. WithCode()];

    /// <summary>The same without the page that describes the inside.</summary>
    public static TheoryData<string> PagesForUsers =>
        [.. WithCode().Where(static page => page is not "docs/internals/ARCHITECTURE.md")];

    [Theory]
    [MemberData(nameof(Pages))]
    public void Code_of_a_page_compiles(string page) => Assert.Empty(new PageCode(page).Errors());

    // Completion offers everything that an example for users names.
    [Theory]
    [MemberData(nameof(PagesForUsers))]
    public void Code_for_users_names_nothing_hidden(string page) => Assert.Empty(new PageCode(page).HiddenNames());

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
