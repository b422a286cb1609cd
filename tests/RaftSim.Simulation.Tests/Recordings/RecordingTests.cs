using System.Globalization;

namespace RaftSim.Simulation.Tests.Recordings;

/// <summary>What-if predicts what real clusters did: the recordings of tests/compat/WhatIf.</summary>
public sealed class RecordingTests
{
    private const string Stored = "tests/data/WhatIf/recordings";
    private const string Page = "tests/compat/WhatIf/README.md";

    // For every recorded run of both products, the reports have its outcome, its order and its times. With all seeds,
    // their README has the same figures. With RECORDINGS=FOLDER, fresh recordings are checked in place of the stored ones.
    [Theory]
    [InlineData("nomad", 200)]
    [InlineData("builtin", 40)]
    [Extended]
    [Slow]
    public void Reports_agree_with_real_clusters(string kind, int seeds)
    {
        string? fresh = Environment.GetEnvironmentVariable("RECORDINGS");
        Comparison[] all = Compare($"{fresh ?? Stored}/{kind}", fresh is null ? seeds : 200);

        string[] misses = [.. Comparison.Misses(all)];
        Assert.True(misses.Length == 0, string.Join('\n', misses));
        if (fresh is null)
        {
            CheckTable(kind, all);
        }
    }

    // What-if simulates the built-in engine, but a cluster of dotnext ends as predicted. The manual shows how its times differ.
    [Fact]
    public void Clusters_of_DotNext_end_as_predicted()
    {
        Comparison[] all = Compare($"{Stored}/dotnext", Repeats.Of(1, 20));

        Assert.Empty(all.SelectMany(static one => one.OutcomeMisses()));
        CheckTable("dotnext", all);
    }

    // These runs of Nomad end within 2 s of a promotion, where chance decides the outcome. So that is compared at 340 s.
    [Fact]
    [Extended]
    [Slow]
    public void A_recording_that_ends_during_a_change_agrees()
    {
        string whole = Golden.Read($"{Stored}/unsettled/silent-join-runbook.txt");
        string settled = string.Join('\n', whole.Replace("for 365 s", "for 340 s", StringComparison.Ordinal).Split('\n')
            .Where(static line => !(decimal.TryParse(line.TrimStart().Split(' ')[0], CultureInfo.InvariantCulture, out decimal at)
                && at > 340)));

        Assert.Empty(Comparison.Misses([Compare("settled", settled, 200)]));
        AssertEach(
            Comparison.Misses([new("whole", whole, 200)]),
            static miss => Assert.StartsWith("outcome: ", miss, StringComparison.Ordinal));
    }

    // Each rule can fail: the wrong product, a missing setting or events in another order do not pass.
    [Theory]
    [InlineData("nomad/kill-2-then-1", "product nomad", "product raftsim", "outcome")]
    [InlineData("nomad/kill-follower", "product nomad", "product raftsim", "range")]
    [InlineData("nomad/zones", "product nomad", "product nomad-enterprise", "outcome")]
    [InlineData("builtin/kill-follower", "product raftsim", "product nomad", "outcome")]
    [InlineData("builtin/reboot-follower", "product raftsim", "product nomad", "order")]
    [InlineData("nomad/stop-leader-mult5", "raft_multiplier=5", "raft_multiplier=1", "range")]
    [InlineData("nomad/stop-leader-leave", "leave_on_terminate=true", "leave_on_terminate=false", "outcome")]
    [InlineData("nomad/kill-leader-back", "2.44 raft", "9.44 raft", "order")]
    public void A_wrong_scenario_or_recording_is_noticed(string name, string right, string wrong, string rule)
    {
        string recording = Golden.Read($"{Stored}/{name}.txt").Replace(right, wrong, StringComparison.Ordinal);

        Assert.Contains(
            Comparison.Misses([new(name, recording, 3)]), miss => miss.StartsWith($"{rule}: ", StringComparison.Ordinal));
    }

    // Times that are each possible, but always early, break the rule for medians: in one scenario, and over several.
    [Theory]
    [InlineData(Comparison.SampleMin, 1)]
    [InlineData(1, Comparison.SampleMin)]
    public void Times_that_are_always_early_are_noticed(int runs, int scenarios)
    {
        string[] parts = Golden.Read($"{Stored}/nomad/add-server.txt").Split("\n\n");
        string early = parts[1].Replace("22.79 raft", "11.50 raft", StringComparison.Ordinal);
        Comparison one = new("early", string.Join("\n\n", [parts[0], .. Enumerable.Repeat(early, runs)]), 30);

        string miss = Assert.Single(Comparison.Misses([.. Enumerable.Repeat(one, scenarios)]));
        Assert.StartsWith("median: ", miss, StringComparison.Ordinal);
    }

    private static void CheckTable(string kind, Comparison[] all)
    {
        if (Repeats.AreFull)
        {
            Golden.Check(Page, ComparisonTable.Into(Golden.Read(Page), kind, all));
        }
    }

    private static Comparison[] Compare(string directory, int seeds)
    {
        string[] names = [.. Golden.Find(directory, "*.txt").Select(static file => file[..^".txt".Length])];
        Assert.NotEmpty(names);
        return [.. names.Order(StringComparer.Ordinal)
            .Select(name => Compare(name, Golden.Read($"{directory}/{name}.txt"), seeds))];
    }

    // More seeds only add orders and widen ranges, so the quick test stops when those so far suffice.
    private static Comparison Compare(string name, string recording, int seeds)
    {
        Comparison comparison = new(name, recording, Math.Min(seeds, Repeats.Of(3, seeds)));
        while (comparison.Seeds < seeds && Comparison.Misses([comparison]).Any())
        {
            comparison = new(name, recording, Math.Min(seeds, comparison.Seeds * 3));
        }

        return comparison;
    }
}
