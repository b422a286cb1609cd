using System.Reflection;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>Runs System.Text.Json's source generator over the code of a page, as a project's build does.</summary>
internal static class JsonGenerator
{
    // The project file copies the generator from the SDK.
    private static readonly Lazy<Type> _generator = new(() =>
        Assembly.Load(File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "System.Text.Json.SourceGeneration.dll")))
            .GetType("System.Text.Json.SourceGeneration.JsonSourceGenerator", throwOnError: true)!);

    /// <summary>Adds the generated code, if the compilation declares a context.</summary>
    public static CSharpCompilation Run(CSharpParseOptions language, CSharpCompilation compilation)
    {
        if (!compilation.SyntaxTrees.Any(tree => tree.ToString().Contains("JsonSerializable", StringComparison.Ordinal)))
        {
            return compilation;
        }

        IIncrementalGenerator generator = (IIncrementalGenerator)Activator.CreateInstance(_generator.Value)!;
        CSharpGeneratorDriver.Create([generator.AsSourceGenerator()], parseOptions: language)
            .RunGeneratorsAndUpdateCompilation(compilation, out Compilation generated, out _);
        return (CSharpCompilation)generated;
    }
}
