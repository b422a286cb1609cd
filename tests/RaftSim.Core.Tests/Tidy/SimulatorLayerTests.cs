namespace RaftSim.Core.Tests.Tidy;

/// <summary>Tests that each directory of the simulator uses only those below it, as ARCHITECTURE.md describes them.</summary>
public sealed class SimulatorLayerTests
{
    private const string Project = "src/RaftSim.Simulation";

    private static readonly string[] _layers = ["Hardware", "World", "Checkers", "Faults", "Runs"];

    // Every layer may use the options and results in the project's root, but not the facade.
    private readonly SortedDictionary<string, int> _layerOfType =
        new(StringComparer.Ordinal) { ["SimWorld"] = _layers.Length - 1 };

    public SimulatorLayerTests()
    {
        foreach (string file in Files)
        {
            foreach (string type in TypeNames.DeclaredIn(SourceTree.Lines(file)))
            {
                _layerOfType[type] = LayerOf(file);
            }
        }
    }

    private static IEnumerable<string> Files => SourceTree.Files(Project).Where(static file => file.Split('/').Length > 3);

    [Fact]
    public void Every_directory_is_a_layer() =>
        Assert.Equal(_layers.Order(), Files.Select(static file => file.Split('/')[2]).Distinct().Order());

    [Fact]
    public void No_layer_uses_a_higher_one() => Assert.Empty(Files.SelectMany(file => UpwardUses(file, SourceTree.Lines(file))));

    // Only the list of checkers, which connects them to the parts of a world, gets more than its state.
    [Fact]
    public void Checkers_cannot_act_on_the_world() => Assert.Equal(
        [$"{Project}/Checkers/BuiltInCheckers.cs"],
        SourceTree.Files($"{Project}/Checkers")
            .Where(static file => TypeNames.UsedIn(SourceTree.Lines(file)).Contains("World")));

    [Theory]
    [InlineData("World", "private IChecker? _checker;", 1)]
    [InlineData("World", "FaultCatalogue.Inject(kind, fault);", 1)]
    [InlineData("Checkers", "internal sealed class Sample(SimWorld world)", 1)]
    [InlineData("Hardware", "SimServer server = new();", 1)]
    [InlineData("World", "// An IChecker listens.", 0)]
    [InlineData("Faults", "SimServer server = new();", 0)]
    public void A_use_of_a_higher_layer_is_found(string layer, string line, int count) =>
        Assert.Equal(count, UpwardUses($"{Project}/{layer}/Sample.cs", [line]).Count());

    private static int LayerOf(string file) => Array.IndexOf(_layers, file.Split('/')[2]);

    private IEnumerable<string> UpwardUses(string file, string[] lines) =>
        from name in TypeNames.UsedIn(lines)
        where _layerOfType.GetValueOrDefault(name) > LayerOf(file)
        select $"{file} uses {name}";
}
