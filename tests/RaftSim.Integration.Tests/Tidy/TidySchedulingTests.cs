using System.Reflection;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace RaftSim.Integration.Tests.Tidy;

/// <summary>Checks the marks that decide when a test runs, and beside which others.</summary>
[Deterministic]
public sealed partial class TidySchedulingTests
{
    private static readonly ClassDeclarationSyntax[] _classes =
    [
        .. SourceTree.Find("*Tests.cs", "tests/RaftSim.Integration.Tests")
            .Where(static file => !file.Contains("/Tidy/", StringComparison.Ordinal))
            .SelectMany(static file => CSharpSyntaxTree.ParseText(Golden.Read(file)).GetRoot().DescendantNodes())
            .OfType<ClassDeclarationSyntax>()
            .Where(static type => type.Identifier.Text.EndsWith("Tests", StringComparison.Ordinal)),
    ];

    [Fact]
    public void Classes_that_start_processes_or_compute_name_their_group()
    {
        ClassDeclarationSyntax[] busy = [.. _classes.Where(static type => Busy().IsMatch($"{type}"))];

        Assert.NotEmpty(busy);
        Assert.Empty(busy.Where(static type => !Has(type, "TestGroup")).Select(static type => type.Identifier.Text));
    }

    [Fact]
    public void Deterministic_tests_name_no_server_socket_timer_or_process()
    {
        ClassDeclarationSyntax[] marked = [.. _classes.Where(static type => Has(type, "Deterministic"))];

        Assert.NotEmpty(marked);
        Assert.Empty(
            from type in marked
            from member in type.Members
            where !Has(member, "Extended") && !Has(member, "Vetted")
            from name in member.DescendantNodes().OfType<IdentifierNameSyntax>()
            where RealTime().IsMatch(name.Identifier.Text)
            select $"{type.Identifier}: {name}");
    }

    // Elsewhere, the extended tier is the default, and the mark would suggest that the tests beside it are quick.
    [Fact]
    public void Only_members_of_a_quick_class_are_marked_as_extended() => Assert.Empty(
        from type in typeof(TidySchedulingTests).Assembly.GetTypes()
        where !type.IsDefined(typeof(DeterministicAttribute)) && !type.IsDefined(typeof(VettedAttribute))
        where !type.GetMethods().Any(static method => method.IsDefined(typeof(VettedAttribute)))
        from member in type.GetMethods().Append<MemberInfo>(type)
        where member.IsDefined(typeof(ExtendedAttribute))
        select $"{type.Name}: {member.Name}");

    private static bool Has(MemberDeclarationSyntax member, string attribute) =>
        member.AttributeLists.SelectMany(static list => list.Attributes).Any(one => $"{one.Name}" == attribute);

    [GeneratedRegex(
        @"ChildServer\.(Start|Run)\(|\b(ProcessCluster|Fuzz|ServiceTest)\b|PageCode[ (]", RegexOptions.ExplicitCapture)]
    private static partial Regex Busy();

    [GeneratedRegex(
        "^(ServerHost|LocalCluster|TestBed|FaultTarget|DotNextSetup|ApiServer|GuardedApi|WebApplication|ScriptedServer|FakeNomad"
        + "|TestWeb|GrpcPort|Socket|TcpListener|TcpHarness|HttpClient|Timer|RunningTime|Process|ChildServer|ProcessCluster)$",
        RegexOptions.ExplicitCapture)]
    private static partial Regex RealTime();
}
