using System.Xml.Linq;

namespace RaftSim.Core.Tests.Tidy;

/// <summary>
/// Folders and projects have only allowed dependencies, and each rule can fail. See <see cref="LayeringRules"/>.
/// </summary>
public sealed class LayeringTests
{
    // The engines never use each other.
    [Fact]
    public void Directories_of_Core_use_only_what_they_may() => AssertNone(
        SourceTree.Files("src/RaftSim.Core").SelectMany(file => LayeringRules.StrayUses(file, SourceTree.Lines(file))));

    [Fact]
    public void Every_directory_of_Core_is_known() => AssertEach(
        SourceTree.Files("src/RaftSim.Core").Select(LayeringRules.DirectoryOf),
        directory => Assert.Contains(directory, LayeringRules.Directories));

    [Theory]
    [InlineData("Storage", "using RaftSim.Raft;", true)]
    [InlineData("Storage", "using static RaftSim.Raft.Quorum;", true)]
    [InlineData("Storage", "using Node = RaftSim.Raft.RaftNode;", true)]
    [InlineData("Storage", "private readonly global::RaftSim.Raft.RaftNode _node;", true)]
    [InlineData("Storage", "Open(Raft.RaftRole.Leader);", true)]
    [InlineData("Raft", "using RaftSim.Server;", true)]
    [InlineData("Common", "using RaftSim.Wire;", true)]
    [InlineData("Wire", "using RaftSim.Storage;", true)]
    [InlineData("Raft", "using RaftSim.Raft;", false)]
    [InlineData("Server", "using RaftSim.Raft;", false)]
    [InlineData("Wire", "using RaftSim.Autopilot;", false)]
    [InlineData("Storage", "/// <summary>As <see cref=\"Raft.RaftNode\"/> wants it.</summary>", false)]
    [InlineData("Storage", "return message.Raft.Kind;", false)]
    [InlineData("Storage", "if (found is { Server.Name: not null })", false)]
    [InlineData("Storage", "namespace RaftSim.Storage;", false)]
    public void A_use_of_another_directory_is_detected(string directory, string line, bool isBad)
    {
        string file = $"src/RaftSim.Core/{directory}/A.cs";

        Assert.Equal(isBad ? [$"{file}:1: {line}"] : [], LayeringRules.StrayUses(file, [line]));
    }

    // Deterministic code does not depend on I/O code, and the simulator never uses the shells.
    [Fact]
    public void Projects_reference_only_what_they_may() => AssertReferences(LayeringRules.StrayReferences);

    // The core can be read and used without what-if, verification, variables, gRPC and the client.
    [Fact]
    public void The_core_references_no_extra() => AssertReferences(LayeringRules.ReferencesOutOfCore);

    [Theory]
    [InlineData("RaftSim.Simulation", "RaftSim.WhatIf", "RaftSim.Simulation -> RaftSim.WhatIf")]
    [InlineData("RaftSim.Testing", "RaftSim.Client", "RaftSim.Testing -> RaftSim.Client")]
    [InlineData("RaftSim.Http", "RaftSim.Runtime", "")]
    [InlineData("RaftSim.Cli", "RaftSim.WhatIf", "")]
    public void A_reference_out_of_the_core_is_detected(string project, string reference, string found) =>
        Assert.Equal(found, string.Join('\n', LayeringRules.ReferencesOutOfCore(project, [reference])));

    [Theory]
    [InlineData("RaftSim.Simulation", "RaftSim.Core", "")]
    [InlineData("RaftSim.Simulation", "RaftSim.DotNext", "RaftSim.Simulation -> RaftSim.DotNext")]
    [InlineData("RaftSim.Core", "RaftSim.Http", "RaftSim.Core -> RaftSim.Http")]
    [InlineData("RaftSim.FaultTesting", "RaftSim.Simulation.DotNext", "RaftSim.FaultTesting -> RaftSim.Simulation.DotNext")]
    [InlineData("RaftSim.Gadget", "RaftSim.Core", "RaftSim.Gadget has no rule")]
    public void A_stray_reference_is_detected(string project, string reference, string found) =>
        Assert.Equal(found, string.Join('\n', LayeringRules.StrayReferences(project, [reference])));

    [Fact]
    public void Core_ships_with_one_package() => Assert.Equal(
        ["Google.Protobuf"],
        Load("src/RaftSim.Core/RaftSim.Core.csproj").Descendants("PackageReference")
            .Where(package => package.Attribute("PrivateAssets") is null)
            .Select(package => package.Attribute("Include")!.Value));

    // Every project of src has a list of banned symbols, because the analyzer reports nothing without one.
    [Fact]
    public void Every_project_has_its_list_of_banned_symbols() => AssertEach(
        SourceTree.Find("*.csproj", "src"),
        file =>
        {
            XElement list = Assert.Single(
                Load(file).Descendants("AdditionalFiles"),
                additional => additional.Attribute("Include")!.Value.Contains("BannedSymbols", StringComparison.Ordinal));
            string name = (list.Attribute("Link") ?? list.Attribute("Include"))!.Value;
            Assert.Equal("BannedSymbols.txt", name);
        });

    // Deterministic code fails on an overflow instead of continuing with a wrong number.
    [Theory]
    [InlineData("RaftSim.Core")]
    [InlineData("RaftSim.Simulation")]
    [InlineData("RaftSim.Verification")]
    [InlineData("RaftSim.WhatIf")]
    public void Consensus_code_is_built_with_overflow_checks(string project) => Assert.Equal(
        "true", Load($"src/{project}/{project}.csproj").Descendants("CheckForOverflowUnderflow").Single().Value);

    private static void AssertReferences(Func<string, IEnumerable<string>, IEnumerable<string>> rule) => AssertNone(
        SourceTree.Find("*.csproj", "src").SelectMany(file => rule(
            Path.GetFileNameWithoutExtension(file),
            Load(file).Descendants("ProjectReference").Select(reference =>
                Path.GetFileNameWithoutExtension(reference.Attribute("Include")!.Value.Replace('\\', '/'))))));

    private static XDocument Load(string file) => XDocument.Load(Path.Combine(SourceTree.Root, file));

    private static void AssertNone(IEnumerable<string> found)
    {
        string text = string.Join('\n', found);
        Assert.True(text.Length == 0, text);
    }
}
