namespace RaftSim.Integration.Tests.Documents;

/// <summary>Tests the C# code in the documents.</summary>
[TestGroup(TestGroup.CpuBound)]
public sealed class SnippetTests
{
    /// <summary>Every page that has C# code.</summary>
    public static TheoryData<string> Pages => [.. WithCode()];

    /// <summary>The same without the page that describes the inside.</summary>
    public static TheoryData<string> PagesForUsers => [.. WithCode().Where(static page => page is not "docs/ARCHITECTURE.md")];

    [Theory]
    [MemberData(nameof(Pages))]
    public void Code_of_a_page_compiles(string page) => Assert.Empty(new PageCode(page).Errors());

    // Completion offers everything that an example for users names.
    [Theory]
    [MemberData(nameof(PagesForUsers))]
    public void Code_for_users_names_nothing_hidden(string page) => Assert.Empty(new PageCode(page).HiddenNames());

    private static IEnumerable<string> WithCode() =>
        PageBlock.Pages.Where(static page => PageCode.Texts(page, "csharp").Count > 0);
}
