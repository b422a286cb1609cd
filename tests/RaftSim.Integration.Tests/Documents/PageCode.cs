using System.Reflection;
using System.Runtime.Loader;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>
/// The C# blocks of a page. Each is compiled as a program of its own, which also sees the types of the earlier blocks.
/// The note <c>types: PAGE</c> before any block gives all blocks the types of that page's first C# block, too.
/// </summary>
internal sealed class PageCode
{
    // A block without its own usings continues a program, which has these and the variables of GivenValues.
    private const string PartUsings = """
        global using System.Buffers; global using System.Collections.Concurrent; global using System.Collections.Immutable;
        global using System.Net; global using System.Text; global using System.Text.Json; global using System.Threading.Channels;
        global using RaftSim; global using RaftSim.Autopilot; global using RaftSim.Testing; global using RaftSim.DotNext;
        global using RaftSim.Grpc; global using RaftSim.Http; global using RaftSim.Raft; global using RaftSim.Runtime;
        global using RaftSim.Server; global using RaftSim.Simulation; global using RaftSim.Simulation.Checkers;
        global using RaftSim.Simulation.Crashes; global using RaftSim.Simulation.Faults;
        global using RaftSim.Simulation.Shrinking; global using RaftSim.Storage; global using RaftSim.Wire; global using Xunit;
        global using System.Text.Json.Serialization; global using FsCheck; global using FsCheck.Fluent;
        global using FsCheck.Xunit;
        global using static RaftSim.Integration.Tests.Documents.GivenValues;
        """;

    private readonly string _page;
    private readonly List<Block> _blocks;
    private readonly List<Block> _imported;

    /// <summary>Reads a page, given its path from the root of the repository, and optionally edits its code.</summary>
    public PageCode(string page, Func<string, string>? edit = null)
        : this(page, path => PageBlock.Of(path).Select(block => block with { Text = edit?.Invoke(block.Text) ?? block.Text }))
    {
    }

    /// <summary>Takes the C# blocks of a page from a function that returns the blocks of any page.</summary>
    public PageCode(string page, Func<string, IEnumerable<PageBlock>> blocksOf)
    {
        _page = page;
        _blocks = [.. CodeOf(page)];
        IEnumerable<string> others = blocksOf(page).Select(static block => block.Noted("types")).OfType<string>();
        _imported = [.. others.Select(other => CodeOf(other).First())];

        IEnumerable<Block> CodeOf(string path) =>
            blocksOf(path).Where(static block => block.Language is "csharp").Select(static block => Read(block.Text, block.Line));
    }

    /// <summary>Returns the text of the blocks of a page in another language; the empty one for commands.</summary>
    public static IReadOnlyList<string> Texts(string page, string language) =>
        [.. PageBlock.Of(page).Where(block => block.Language == language).Select(static block => block.Text)];

    /// <summary>The number of blocks.</summary>
    public int Count => _blocks.Count;

    /// <summary>Compiles every block. Returns the errors, each with its line.</summary>
    public IReadOnlyList<string> Errors() =>
    [
        .. Enumerable.Range(0, Count).SelectMany(block => Compile(block).GetDiagnostics())
            .Where(static found => found.Severity == DiagnosticSeverity.Error)
            .Select(found => $"{_page}:{found.Location.GetMappedLineSpan().StartLinePosition.Line + 1}: {found.GetMessage()}"),
    ];

    /// <summary>Writes a block as a program to a file.</summary>
    public void Write(int block, string path) => Assert.True(Compile(block).Emit(path).Success);

    /// <summary>Runs a block in this process. A block that only declares types is only compiled.</summary>
    public async Task RunAsync(int block)
    {
        await using MemoryStream assembly = new();
        Assert.True(Compile(block).Emit(assembly).Success);
        assembly.Position = 0;
        AssemblyLoadContext context = new(_page, isCollectible: true);
        MethodInfo? main = context.LoadFromStream(assembly).EntryPoint;
        await Task.Run(() => main?.Invoke(null, [Array.Empty<string>()]));
        context.Unload();
    }

    /// <summary>Loads a type that the page declares.</summary>
    public Type Load(string type)
    {
        using MemoryStream assembly = new();
        Assert.True(Compile(_blocks.FindIndex(block => block.Members.Any(member => member.Type == type))).Emit(assembly).Success);
        assembly.Position = 0;
        return new AssemblyLoadContext(_page).LoadFromStream(assembly).GetType(type, throwOnError: true)!;
    }

    // Splits a block, because a page may show a type before the statements that use it.
    private static Block Read(string code, int line)
    {
        SyntaxTree tree = UserProject.Parse(code);
        CompilationUnitSyntax unit = tree.GetCompilationUnitRoot();
        IEnumerable<(string? Type, string Code)> parts = unit.Members.Select(member => (
            (member as BaseTypeDeclarationSyntax)?.Identifier.Text,
            $"#line {tree.GetLineSpan(member.FullSpan).StartLinePosition.Line + line}\n{member.ToFullString()}\n"));
        return new(string.Concat(unit.Usings.Select(used => used.ToString() + '\n')), [.. parts]);
    }

    private CSharpCompilation Compile(int number)
    {
        Block block = _blocks[number];
        bool isProgram = block.Usings.Length > 0;
        bool isWeb = !isProgram || block.Usings.Contains("RaftSim.Http;", StringComparison.Ordinal);
        ILookup<bool, (string? Type, string Code)> members = block.Members.ToLookup(static member => member.Type is null);
        string[] code =
        [
            isProgram ? "" : PartUsings,
            block.Usings + string.Concat(members[true].Concat(members[false]).Select(static member => member.Code)),
            .. _imported.Concat(_blocks.Take(number)).Select(earlier => earlier.Usings + string.Concat(earlier.Members
                .Where(member => member.Type is not null && block.Members.All(own => own.Type != member.Type))
                .Select(static member => member.Code))),
        ];
        return UserProject.Compile("Page", isWeb, [.. code.Select(static text => UserProject.Parse(text))]);
    }

    // The members are types and, without a name, statements.
    private sealed record Block(string Usings, IReadOnlyList<(string? Type, string Code)> Members);
}
