using System.Text.RegularExpressions;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>Tests the links between the documents.</summary>
[Deterministic]
public sealed partial class LinkTests
{
    private static readonly IReadOnlyList<string> _files = SourceTree.FindAll("*");

    [Fact]
    public void Links_of_all_pages_resolve() => Assert.Empty(PageBlock.Pages.SelectMany(static page =>
        Link().Matches(PageBlock.Read(page)).Select(static found => found.Value)
            .Where(link => !Resolves(page, link)).Select(link => $"{page}: {link}")));

    // The rule above finds a missing file and a missing heading.
    [Theory]
    [InlineData("docs/NOTHING.md")]
    [InlineData("docs/reference/CLI.md#nothing")]
    [InlineData("#nothing")]
    public void A_broken_link_is_found(string link) => Assert.False(Resolves("README.md", link));

    private static bool Resolves(string page, string link)
    {
        Uri target = new(new Uri("file:///" + page), link.Split('#')[0]);
        string path = target.AbsolutePath.Trim('/');
        bool exists = _files.Any(file => file == path || file.StartsWith(path + "/", StringComparison.Ordinal));
        return exists && (link.Split('#') is not [_, string anchor] || Heading().Matches(PageBlock.Read(path)).Any(heading =>
            Punctuation().Replace(heading.Value, "").Replace(' ', '-').Equals(anchor, StringComparison.OrdinalIgnoreCase)));
    }

    [GeneratedRegex(@"(?<=\]\()[^:)\s]+(?=\))")]
    private static partial Regex Link();

    [GeneratedRegex("(?<=^#+ ).*", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"[^\w -]")]
    private static partial Regex Punctuation();
}
