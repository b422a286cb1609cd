using System.Reflection;
using RaftSim.Server;
using RaftSim.Simulation;

namespace RaftSim.Core.Tests.Tidy;

/// <summary>A server consists of small parts that own their state. docs/internals/ARCHITECTURE.md has the picture.</summary>
public sealed class ServerPartsTests
{
    private const int FieldsMax = 60;
    private const BindingFlags Fields = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    [Fact]
    public void Parts_of_a_server_form_no_cycle() => Assert.Empty(CycleFrom(typeof(ServerNode), []));

    [Fact]
    public void A_cycle_is_found() =>
        Assert.Equal([nameof(Outer), nameof(Inner), nameof(Outer)], CycleFrom(typeof(Outer), []));

    [Fact]
    public void The_facade_only_holds_its_parts()
    {
        AssertEach(typeof(ServerNode).GetFields(Fields), static field => Assert.True(field.IsInitOnly, field.Name));
        Assert.Equal(["ServerNode.cs"], FilesWith("ServerNode"));
    }

    [Fact]
    public void Only_one_file_removes_servers() => Assert.Equal(["Removals.cs"], FilesWith("(ConfigurationChangeKind.Remove,"));

    [Fact]
    public void Classes_have_at_most_60_fields() => Assert.DoesNotContain(
        SignatureRules.HandWritten(typeof(ServerNode).Assembly).Concat(SignatureRules.HandWritten(typeof(SimWorld).Assembly)),
        static type => type.GetFields(Fields).Length > FieldsMax);

    // Returns the names of the files in Core/Server that have the text outside comments.
    private static IEnumerable<string> FilesWith(string text) => SourceTree.Files("src/RaftSim.Core/Server")
        .Where(file => SourceTree.Lines(file).Any(line =>
            !line.TrimStart().StartsWith("//", StringComparison.Ordinal) && line.Contains(text, StringComparison.Ordinal)))
        .Select(static file => Path.GetFileName(file));

    // Follows the fields within a namespace. Returns the first path that meets a class twice; empty if there is no such path.
    private static string[] CycleFrom(Type type, Type[] path) => path.Contains(type)
        ? [.. path.Append(type).Select(static one => one.Name)]
        : type.GetFields(Fields).SelectMany(static field => (Type[])[field.FieldType, .. field.FieldType.GenericTypeArguments])
            .Where(held => held.IsClass && held.Namespace == type.Namespace).Distinct()
            .Select(held => CycleFrom(held, [.. path, type])).FirstOrDefault(static cycle => cycle.Length > 0) ?? [];

    private sealed record Outer(Inner Part);

    private sealed record Inner(List<Outer> Owners);
}
