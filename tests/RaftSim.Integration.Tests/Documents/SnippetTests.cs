using FsCheck;
using FsCheck.Fluent;
using Microsoft.CodeAnalysis;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>Tests the C# code in the documents.</summary>
[TestGroup(TestGroup.CpuBound)]
public sealed class SnippetTests
{
    /// <summary>Every page that has C# code.</summary>
    public static TheoryData<string> Pages => [.. WithCode()];

    [Theory]
    [MemberData(nameof(Pages))]
    public void Code_of_a_page_compiles(string page) => Assert.Empty(new PageCode(page).Errors());

    // Their own project sees internals. The first is the golden file of the test that --shrink writes.
    [Theory]
    [InlineData("tests/RaftSim.Simulation.Tests/Worlds/Seed708Tests.cs")]
    [InlineData("tests/RaftSim.Simulation.Tests/SampleTests.cs")]
    public void A_test_that_users_copy_compiles_in_their_project(string file) => Assert.Empty(
        UserProject.Compile("Tests", false, [UserProject.Parse("global using Xunit;"), UserProject.Parse(Golden.Read(file))])
            .GetDiagnostics().Where(static found => found.Severity == DiagnosticSeverity.Error));

    [Theory]
    [InlineData("docs/guides/LIBRARY.md", """session.ApplyAsync(new Put("sea", "green"))""", """session.ApplyAsync("sea")""")]
    [InlineData("docs/guides/FAULT_TESTS.md", "(key, value) => new Put(key, value)", "(key, value) => value")]
    public void A_command_of_another_type_does_not_compile(string page, string right, string wrong) =>
        Assert.NotEmpty(new PageCode(page, code => code.Replace(right, wrong, StringComparison.Ordinal)).Errors());

    [Theory]
    [InlineData("StoreProperties", "The_store_has_no_other_keys")]
    [InlineData("ClientTests", "A_put_is_applied_once")]
    [InlineData("UpgradeTests", "The_new_store_can_be_deployed")]
    [Slow]
    public void A_property_of_the_guide_holds(string type, string method)
    {
        Type tests = new PageCode("docs/guides/FAULT_TESTS.md").Load(type);
        Property property = (Property)tests.GetMethod(method)!.Invoke(Activator.CreateInstance(tests), null)!;
        property.Check(Config.QuickThrowOnFailure.WithMaxTest(3).WithReplay(1, 7));
    }

    private static IEnumerable<string> WithCode() =>
        PageBlock.Pages.Where(static page => PageCode.Texts(page, "csharp").Count > 0);
}
