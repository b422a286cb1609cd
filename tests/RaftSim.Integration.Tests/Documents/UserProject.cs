using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>Compiles code as a project from <c>dotnet new</c> does that references all libraries of this tree.</summary>
internal static class UserProject
{
    private const string ImplicitUsings = """
        global using System; global using System.Collections.Generic; global using System.IO; global using System.Linq;
        global using System.Net.Http; global using System.Threading; global using System.Threading.Tasks;
        """;

    private const string WebUsings = """
        global using System.Net.Http.Json; global using Microsoft.AspNetCore.Builder; global using Microsoft.AspNetCore.Hosting;
        global using Microsoft.AspNetCore.Http; global using Microsoft.AspNetCore.Routing;
        global using Microsoft.Extensions.Configuration; global using Microsoft.Extensions.DependencyInjection;
        global using Microsoft.Extensions.Hosting; global using Microsoft.Extensions.Logging;
        """;

    private static readonly CSharpParseOptions _language = new(LanguageVersion.Latest);

    private static readonly MetadataReference[] _references =
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Select(path => MetadataReference.CreateFromFile(path)),
    ];

    /// <summary>Parses a file.</summary>
    public static SyntaxTree Parse(string code, string path = "") => CSharpSyntaxTree.ParseText(code, _language, path);

    /// <summary>Compiles a program if a file has top-level statements, and otherwise a library.</summary>
    public static CSharpCompilation Compile(string name, bool isWeb, SyntaxTree[] files, params MetadataReference[] projects)
    {
        bool isProgram = files.Any(static file => file.GetRoot().ChildNodes().OfType<GlobalStatementSyntax>().Any());
        return JsonGenerator.Run(_language, CSharpCompilation.Create(
            name,
            [Parse(ImplicitUsings + (isWeb ? WebUsings : "")), .. files],
            [.. _references, .. projects],
            new CSharpCompilationOptions(isProgram ? OutputKind.ConsoleApplication : OutputKind.DynamicallyLinkedLibrary)
                .WithNullableContextOptions(NullableContextOptions.Enable)
                .WithOptimizationLevel(OptimizationLevel.Release)));
    }
}
