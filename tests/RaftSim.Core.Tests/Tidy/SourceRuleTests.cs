namespace RaftSim.Core.Tests.Tidy;

/// <summary>
/// Proves that every rule about sources can fail, with a small bad sample for each beside a good one.
/// </summary>
public sealed class SourceRuleTests
{
    [Theory]
    [InlineData(130, 0)]
    [InlineData(131, 1)]
    public void A_long_line_is_detected(int length, int found) =>
        Assert.Equal(found, SourceRules.LongLines("a.cs", [new('x', length)]).Count());

    [Theory]
    [InlineData("// TODO: retry", true)]
    [InlineData("throw new NotImplementedException();", true)]
    [InlineData("int hacks = 1;", false)]
    public void A_todo_marker_is_detected(string line, bool isBad) => AssertOne(SourceRules.TodoMarkers, line, isBad);

    [Theory]
    [InlineData("Thread.Sleep(10);", true)]
    [InlineData("await Task.Delay(10);", true)]
    [InlineData("SpinWait.SpinUntil(() => done);", true)]
    [InlineData("[Fact(Skip = \"later\")]", true)]
    [InlineData("facts with { PendingSkip = skip }", false)]
    [InlineData("while (DateTime.UtcNow < end)", true)]
    [InlineData("await arrived.Task;", false)]
    [InlineData("await Task.Delay(Timeout.InfiniteTimeSpan, cancelled);", false)]
    public void A_sleep_is_detected(string line, bool isBad) => AssertOne(SourceRules.Sleeps, line, isBad);

    [Theory]
    [InlineData("Assert.All(sent, Check);", true)]
    [InlineData("await Assert.AllAsync(sent, CheckAsync);", true)]
    [InlineData("Assert.True(sent.Take(2).All(IsVote));", true)]
    [InlineData("Assert.True(Array.TrueForAll(sent, IsVote));", true)]
    [InlineData("Assert.True(NonEmpty(sent).All(IsVote));", false)]
    [InlineData("Assert.True(sent.Count == 2 && sent.All(IsVote));", false)]
    [InlineData("AssertEach(sent, Check);", false)]
    public void A_vacuous_assertion_is_detected(string line, bool isBad) => AssertOne(SourceRules.VacuousAssertions, line, isBad);

    [Theory]
    [InlineData("int n = Random.Shared.Next();", true)]
    [InlineData("var random = new Random();", true)]
    [InlineData("[Property(MaxTest = 300)]", true)]
    [InlineData("}).QuickCheckThrowOnFailure();", true)]
    [InlineData("var prng = new Prng(seed);", false)]
    [InlineData("[Property(MaxTest = 300, Replay = \"1,7\")]", false)]
    public void Unseeded_randomness_is_detected(string line, bool isBad) => AssertOne(SourceRules.Unseeded, line, isBad);

    [Theory]
    [InlineData("return (long)((double)a / b);", true)]
    [InlineData("float share;", true)]
    [InlineData("long root = (long)Math.Sqrt(n);", true)]
    [InlineData("// A double would round here.", false)]
    [InlineData("long doubled = 2 * Math.Max(a, b);", false)]
    public void Floating_point_is_detected(string line, bool isBad) => AssertOne(SourceRules.FloatingPoint, line, isBad);

    [Theory]
    [InlineData("if (raised.Text.StartsWith(\"removing \", StringComparison.Ordinal))", true)]
    [InlineData("Mark(state, Has(error.Text, \" is not open\"));", true)]
    [InlineData("if (raised.Text is \"\")", true)]
    [InlineData("throw new ViolationException(Name, $\"it answered {error.Text}\");", false)]
    public void A_decision_based_on_message_text_is_detected(string line, bool isBad) =>
        AssertOne(SourceRules.ReadTexts, line, isBad);

    [Theory]
    [InlineData("bool isSlow = draw.PerMille(4, 500);", true)]
    [InlineData("Duration span = strike.Draw.At(server).Around(3, mean);", true)]
    [InlineData("return draw.At(server).Bits(1);", true)]
    [InlineData("Prng luck = draw.At(2).Stream();", true)]
    [InlineData("bool isSlow = draw.PerMille(MessageKey.IsSlow, 500);", false)]
    [InlineData("int bit = (int)prng.Below(8);", false)]
    public void An_unnamed_key_is_detected(string line, bool isBad) => AssertOne(SourceRules.UnnamedKeys, line, isBad);

    [Theory]
    [InlineData("string path = \"/home/ann/raft\";", true)]
    [InlineData("See C:\\Users\\ann.", true)]
    [InlineData("GET /v1/operator/raft/configuration", false)]
    [InlineData("https://example.org/home/page", false)]
    public void A_machine_specific_path_is_detected(string line, bool isBad) => AssertOne(SourceRules.MachinePaths, line, isBad);

    // The rule finds a namespace that does not match its directory. For Core the expected namespace lacks the part
    // "Core".
    [Theory]
    [InlineData("src/RaftSim.Core/Raft/A.cs", "namespace RaftSim.Raft;", false)]
    [InlineData("src/RaftSim.Core/Common/Time/A.cs", "namespace RaftSim;", false)]
    [InlineData("src/RaftSim.Core/Common/A.cs", "namespace RaftSim.Common;", true)]
    [InlineData("src/RaftSim.Core/Server/Node/Local/A.cs", "namespace RaftSim.Server;", false)]
    [InlineData("src/RaftSim.Http/Bodies/A.cs", "namespace RaftSim.Http.Bodies;", false)]
    [InlineData("src/RaftSim.Core/Raft/A.cs", "namespace RaftSim.Core.Raft;", true)]
    [InlineData("src/RaftSim.Core/Raft/A.cs", "namespace RaftSim;", true)]
    [InlineData("src/RaftSim.Http/Bodies/A.cs", "namespace RaftSim.Http;", false)]
    [InlineData("src/RaftSim.Http/Bodies/A.cs", "namespace RaftSim;", true)]
    [InlineData("src/RaftSim.Http/A.cs", "namespace RaftSim.Http.Bodies;", true)]
    public void A_namespace_of_another_directory_is_detected(string file, string line, bool isBad) =>
        Assert.Equal(isBad ? 1 : 0, SourceRules.OtherNamespace(file, ["using System;", line]).Count());

    [Theory]
    [InlineData("public void It_counts() =>", false)]
    [InlineData("[InlineData(1)]\npublic async Task It_counts(int n)", false)]
    [InlineData("public void Counting()", true)]
    public void A_test_without_a_sentence_is_detected(string signature, bool isBad) => Assert.Equal(
        isBad ? 1 : 0, SourceRules.TestsWithoutSentence("a.cs", [.. $"[Fact]\n{signature}".Split('\n')]).Count());

    private static void AssertOne(Func<string, string[], IEnumerable<string>> rule, string line, bool isBad) =>
        Assert.Equal(isBad ? [$"a.cs:2: {line}"] : [], rule("a.cs", ["", line]));
}
