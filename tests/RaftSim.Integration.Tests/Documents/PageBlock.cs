namespace RaftSim.Integration.Tests.Documents;

/// <summary>A fenced block of a Markdown page.</summary>
/// <param name="Page">The path of the page from the root of the repository.</param>
/// <param name="Line">The number of the block's first line.</param>
/// <param name="Language">The word after the opening fence. It is empty for a list of commands.</param>
/// <param name="Note">The HTML comment on the line before the fence, without its brackets; or an empty string.</param>
/// <param name="Text">The lines between the fences, without a final newline.</param>
internal sealed record PageBlock(string Page, int Line, string Language, string Note, string Text)
{
    /// <summary>The paths of all pages in the repository.</summary>
    public static IReadOnlyList<string> Pages { get; } = SourceTree.FindAll("*.md");

    /// <summary>Returns the text of a page.</summary>
    public static string Read(string page) => Golden.Read(page);

    /// <summary>Returns the blocks of a page.</summary>
    public static IReadOnlyList<PageBlock> Of(string page) => Of(page, Read(page));

    /// <summary>Returns the blocks in the given text of a page.</summary>
    public static IReadOnlyList<PageBlock> Of(string page, string text)
    {
        string[] lines = text.Split('\n');
        IEnumerable<int> fences = lines.Index()
            .Where(static line => line.Item.TrimStart().StartsWith("```", StringComparison.Ordinal))
            .Select(static line => line.Index);
        return
        [
            .. fences.Chunk(2).Select(pair => new PageBlock(
                page,
                pair[0] + 2,
                lines[pair[0]].Trim().TrimStart('`'),
                lines[Math.Max(0, pair[0] - 1)] is ['<', '!', '-', '-', .. string note, '-', '-', '>'] ? note.Trim() : "",
                string.Join('\n', lines[(pair[0] + 1)..pair[1]]))),
        ];
    }

    /// <summary>Returns one value of a note such as <c>name: value; name: value</c>, or null.</summary>
    public string? Noted(string name) => Note.Split("; ")
        .FirstOrDefault(part => part.StartsWith(name + ": ", StringComparison.Ordinal))?[(name.Length + 2)..];
}
