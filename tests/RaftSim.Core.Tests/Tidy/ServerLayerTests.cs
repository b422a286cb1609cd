namespace RaftSim.Core.Tests.Tidy;

/// <summary>Tests that each directory of Core/Server uses only those before it in the table of ARCHITECTURE.md.</summary>
public sealed class ServerLayerTests
{
    private const string Root = "src/RaftSim.Core/Server/";

    private static readonly string[] _layers = ["Protocol", "State", "Node"];

    private readonly string[] _directories =
    [
        .. SourceTree.Lines("docs/internals/ARCHITECTURE.md")
            .SkipWhile(static line => line != "| directory in `Core/Server` | has |")
            .Skip(2).TakeWhile(static line => line.Length > 0).Select(static row => row.Split('`')[1]),
    ];

    private readonly SortedDictionary<string, int> _rowOfType = new(StringComparer.Ordinal);

    public ServerLayerTests()
    {
        foreach (string file in Files)
        {
            foreach (string type in TypeNames.DeclaredIn(SourceTree.Lines(file)))
            {
                _rowOfType[type] = RowOf(file);
            }
        }
    }

    private static IEnumerable<string> Files => SourceTree.Files(Root.TrimEnd('/'));

    [Fact]
    public void The_table_has_every_directory() => Assert.Equal(
        Files.Select(DirectoryOf).Distinct().Order(StringComparer.Ordinal), _directories.Order(StringComparer.Ordinal));

    [Fact]
    public void The_table_has_one_layer_after_the_other() => Assert.Equal(
        _layers.SelectMany(layer => _directories.Where(directory => directory.Split('/')[0] == layer)), _directories);

    [Fact]
    public void No_directory_uses_a_later_one() =>
        Assert.Empty(Files.SelectMany(file => LaterUses(file, SourceTree.Lines(file))));

    [Theory]
    [InlineData("Protocol/Messages", "private ClusterState? _state;", 1)]
    [InlineData("State/Cluster", "internal sealed class Sample(ThisServer self)", 1)]
    [InlineData("State/Applying", "string name = nameof(ServerOptions.SkipCommands);", 1)]
    [InlineData("Node/Members", "public Applier Applier { get; }", 1)]
    [InlineData("Protocol/Messages", "internal RosterDelta? Roster { get; init; }", 0)]
    [InlineData("Protocol/Messages", "// The ClusterState has it.", 0)]
    [InlineData("Node/Local", "private ClusterState? _state;", 0)]
    public void A_use_of_a_later_directory_is_found(string directory, string line, int count) =>
        Assert.Equal(count, LaterUses($"{Root}{directory}/Sample.cs", [line]).Count());

    private static string DirectoryOf(string file) => string.Join('/', file[Root.Length..].Split('/')[..^1]);

    private int RowOf(string file) => Array.IndexOf(_directories, DirectoryOf(file));

    private IEnumerable<string> LaterUses(string file, string[] lines) =>
        from name in TypeNames.UsedIn(lines)
        where _rowOfType.GetValueOrDefault(name) > RowOf(file)
        select $"{file} uses {name}";
}
