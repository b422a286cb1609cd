using RaftSim.Cli.Commands;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Simulation;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>
/// Tests <c>raftsim simulate</c>: the seed and the verdict come first, the hash of the run comes last, and a second run
/// prints the same.
/// </summary>
[Deterministic]
[TestGroup(TestGroup.CpuBound)]
public sealed class SimulateCommandTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_seed_prints_the_verdict_first_and_the_hash_last_and_is_repeatable()
    {
        string first = await SucceedAsync("simulate --seed 42 --duration 3s");
        string second = await SucceedAsync("simulate --seed 42 --duration 3s");

        Assert.Equal(first, second);
        string[] lines = first.TrimEnd('\n').Split('\n');
        Assert.Equal("seed 42", lines[0]);
        Assert.Equal("passed: no violations", lines[1]);
        Assert.Matches("^replay: dotnet run --project src/RaftSim.Cli -- simulate --seed 42 .* --duration 3s ", lines[2]);
        Assert.Matches("^[0-9]+ servers, [.0-9]+s of virtual time, ", lines[3]);
        Assert.Contains(lines, line => line.StartsWith("setup: engine builtin, election timeout ", StringComparison.Ordinal));
        Assert.Matches("^trace [0-9a-f]{32}$", lines[^1]);
    }

    [Fact]
    public async Task The_example_of_the_readme_has_crashes_partitions_and_lost_messages()
    {
        string example = SourceTree.Lines("README.md").SelectMany(static line => line.Split('`'))
            .Single(static code => code.StartsWith("raftsim simulate ", StringComparison.Ordinal));
        string text = await SucceedAsync(example["raftsim ".Length..]);

        AssertEach(["crash", "partition", "drop"], fault => Assert.Matches($@"\nfaults:.* {fault} [1-9]", text));
        Assert.Matches(@"\d commands acknowledged in all\ncommands: \d+ acknowledged before the recovery phase, ", text);
    }

    [Fact]
    public async Task Size_duration_and_faults_can_be_chosen()
    {
        string text = await SucceedAsync(
            "simulate --seed 18446744073709551615 --servers 1 --duration 2s --faults none");

        Assert.StartsWith("seed 18446744073709551615\npassed: ", text, StringComparison.Ordinal);
        Assert.Contains("\n1 servers, ", text, StringComparison.Ordinal);
        Assert.Contains("\nfaults: none\n", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Zones_can_be_chosen()
    {
        string text = await SucceedAsync("simulate --seed 45 --zones 2 --duration 2s --faults none");
        Assert.Contains(" z0 0.1.0; ", text, StringComparison.Ordinal);
        Assert.Contains(" z1 0.1.0; ", text, StringComparison.Ordinal);
        Assert.DoesNotContain(" z2 ", text, StringComparison.Ordinal);
        text = await SucceedAsync("simulate --seed 45 --zones 0 --duration 2s --faults none");
        Assert.Contains(", no zones, ", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("7..12", "6 of 6 seeds")]
    [InlineData("7..7", "1 of 1 seeds")]
    [Extended]
    public async Task A_range_of_seeds_prints_the_range_first_and_the_hash_last(string range, string done)
    {
        string first = await SucceedAsync($"simulate --seeds {range} --duration 1s");
        string second = await SucceedAsync($"simulate --seeds {range} --duration 1s");

        string verdict = $"passed: no violations in {done.Split(' ')[0]} worlds";
        Assert.StartsWith($"seeds {range}\n{verdict}\n", first, StringComparison.Ordinal);
        Assert.Contains(done, first, StringComparison.Ordinal);
        Assert.Contains(" 0% one-vote ", first, StringComparison.Ordinal);
        Assert.Contains(" 100% refinement", first, StringComparison.Ordinal);
        string hash = first.TrimEnd('\n').Split('\n')[^1];
        Assert.Matches("^trace [0-9a-f]{32}$", hash);
        Assert.EndsWith($"{hash}\n", second, StringComparison.Ordinal);
    }

    [Fact]
    [Extended]
    [Slow]
    public void A_failure_in_a_range_is_reproduced_in_a_fresh_process()
    {
        string text = FailingRange.Run(FailingRange.Request, _directory.Path);

        string[] lines = text.TrimEnd('\n').Split('\n');
        Assert.Equal("seed 7", lines[1]);
        Assert.Matches("^FAILED after [^:]*: never-struck: ", lines[2]);
        Assert.Matches("^replay: .* simulate --seed 7 ", lines[3]);
        Assert.Equal("reproduced in a fresh process", lines[^2]);
        Assert.Matches("^trace [0-9a-f]{32}$", lines[^1]);
    }

    [Fact]
    public async Task Worlds_that_run_twice_print_what_one_run_prints()
    {
        string once = await SucceedAsync("simulate --seed 44 --duration 2s");
        Assert.Equal(once, await SucceedAsync("simulate --seed 44 --duration 2s --twice"));
    }

    [Fact]
    public void Worlds_that_differ_the_second_time_are_repeated_twice()
    {
        SimulationRequest request = new(8, 8, 3, Duration.Seconds(1), FaultPlan.None, null, null) { Twice = true };
        SimulationResult result = request.Run(SimWorld.Swarm(8, servers: 5, faults: FaultPlan.None), _ => { });
        Assert.Equal("repeatable", result.Violation?.Checker);
        Assert.EndsWith(" --faults none --twice", result.ReplayCommand, StringComparison.Ordinal);
        Assert.EndsWith(" --faults none --twice", request.CommandFor(8), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_interrupted_range_reports_its_progress()
    {
        await using InProcess run = InProcess.Start(
            _directory.Path, "simulate", "--seeds", $"0..{ulong.MaxValue}", "--duration", "1s");
        await run.Out.WaitForAsync("seeds 0..");

        Assert.Equal(1, await run.InterruptAsync());
        Assert.Contains(" of 18446744073709551616 seeds", run.Out.Text, StringComparison.Ordinal);
        Assert.EndsWith("interrupted: not all seeds have run\n", run.Error.Text, StringComparison.Ordinal);
    }

    [Fact]
    [Extended]
    public async Task The_hashes_of_a_range_are_written_to_a_file()
    {
        await SucceedAsync("simulate --seeds 5..7 --duration 1s --hashes all.txt");
        string[] lines = await File.ReadAllLinesAsync(Path.Combine(_directory.Path, "all.txt"));
        Assert.Equal(3, lines.Length);
        for (int i = 0; i < 3; i++)
        {
            string alone = await SucceedAsync($"simulate --seed {5 + i} --duration 1s");
            Assert.Equal($"{5 + i} {alone.TrimEnd('\n').Split("\ntrace ")[1]}", lines[i]);
        }
    }

    [Fact]
    [Extended]
    public async Task A_time_limit_fails_a_run_that_exceeds_it()
    {
        string free = await SucceedAsync("simulate --seed 6 --duration 5s --faults none");
        string[] met = ["simulate", "--seed", "6", "--duration", "5s", "--faults", "none", "--require", "commands max <= 10s"];
        string[] broken = [.. met[..^1], "commands p50 <= 1us"];
        (string same, _) = await InProcess.EndAsync(0, _directory.Path, null, met);
        Assert.Equal(free, same.Replace(" --require 'commands max <= 10s'", "", StringComparison.Ordinal));
        (string text, _) = await InProcess.EndAsync(1, _directory.Path, null, broken);
        Assert.Contains(": required: commands p50 <= 1µs is required, but the result was ", text, StringComparison.Ordinal);
        Assert.Matches(" --require 'commands p50 <= 1µs'\n[0-9]+ servers, ", text);
        string[] range = ["simulate", "--seeds", "6..9", "--duration", "5s", "--faults", "none"];
        await InProcess.EndAsync(0, _directory.Path, null, [.. range, "--require", "commands max <= 10s"]);
        (_, string error) = await InProcess.EndAsync(1, _directory.Path, null, [.. range, "--require", "commands p50 <= 1us"]);
        Assert.Contains("FAILED: commands p50 <= 1µs is required, but the result was ", error, StringComparison.Ordinal);
    }

    [Fact]
    [Extended]
    public async Task A_trace_is_written_to_a_file_and_changes_nothing()
    {
        string silent = await SucceedAsync("simulate --seed 43 --duration 2s");
        string told = await SucceedAsync("simulate --seed 43 --duration 2s --trace run.txt");

        Assert.Equal(silent, told);
        string trace = await File.ReadAllTextAsync(Path.Combine(_directory.Path, "run.txt"));
        Assert.Contains(" ClusterFormed: ", trace, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("simulate", "specify one of --seed N, --seeds A..B and --scenario FILE")]
    [InlineData("simulate --seed 1 --seeds 1..2", "specify one of --seed N, --seeds A..B and --scenario FILE")]
    [InlineData(
        "simulate --seed 1 --scenario s",
        "--scenario s: the file defines the whole run; only --trace, --html, --shrink, --variables and --engine can be used "
        + "with it")]
    [InlineData("simulate --seed 1 --engine raft", "--engine \"raft\": must be builtin or dotnext")]
    [InlineData("simulate --seed x", "--seed x: must be a whole number from 0 to 18446744073709551615")]
    [InlineData("simulate --seed -1", "--seed -1: must be a whole number from 0 to 18446744073709551615")]
    [InlineData(
        "simulate --seeds 5..4",
        "--seeds 5..4: must be A..B, two whole numbers from 0 to 18446744073709551615, the smaller one first")]
    [InlineData(
        "simulate --seeds 5",
        "--seeds 5: must be A..B, two whole numbers from 0 to 18446744073709551615, the smaller one first")]
    [InlineData("simulate --seeds 1..2 --trace t", "--trace t: can be used only with --seed")]
    [InlineData(
        "simulate --seeds 1..9 --shard 0/2 --require x",
        "--require x: cannot be used with --shard, which runs only some of the seeds: pass it to 'simulate merge'")]
    [InlineData("simulate --seed 1 --hashes h", "--hashes h: can be used only with --seeds")]
    [InlineData(
        "simulate --seed 1 --require fast",
        "--require fast: must be commands, failovers or standstill, then p1 to p99 or max, then <= and a time above 0, such as "
        + "'commands p99 <= 200ms' or 'standstill max <= 5s'")]
    [InlineData("simulate --seed 1 --servers 0", "--servers 0: must be a whole number from 1 to 1000")]
    [InlineData("simulate --seed 1 --zones x", "--zones x: must be a whole number from 0 to 100")]
    [InlineData("simulate --seed 1 --zones 101", "--zones 101: must be a whole number from 0 to 100")]
    [InlineData("simulate --seed 1 --servers 1001", "--servers 1001: must be a whole number from 1 to 1000")]
    [InlineData(
        "simulate --seed 1 --duration 5", "--duration 5: must be a time above 0 and up to 8760h, such as 90s or 10m")]
    [InlineData(
        "simulate --seed 1 --duration -5s",
        "--duration -5s: must be a time above 0 and up to 8760h, such as 90s or 10m")]
    public async Task Invalid_input_is_reported_in_one_line(string command, string line)
    {
        Assert.Equal($"error: {line}", await InProcess.FailAsync(_directory.Path, null, command.Split(' ')));
    }

    [Fact]
    public async Task An_unknown_fault_is_reported_with_the_valid_names()
    {
        string line = await InProcess.FailAsync(
            _directory.Path, null, "simulate", "--seed", "1", "--faults", "crash,flood");

        Assert.StartsWith("error: --faults crash,flood: 'flood' is not a fault: use all, none, or some of drop, ", line,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_trace_that_cannot_be_written_is_reported_in_one_line()
    {
        string line = await InProcess.FailAsync(
            _directory.Path, null, "simulate", "--seed", "1", "--trace", "no/such/folder/t");

        Assert.StartsWith("error: --trace no/such/folder/t: ", line, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_scenario_is_run_from_its_file()
    {
        await File.WriteAllTextAsync(
            Path.Combine(_directory.Path, "cut.scenario"), "seed 7\nfor 5s\nat 2s isolate leader\nat 4s expect leader\n");
        string silent = await SucceedAsync("simulate --scenario cut.scenario");
        string told = await SucceedAsync("simulate --scenario cut.scenario --trace run.txt");

        Assert.Equal(silent, told);
        Assert.StartsWith("seed 7\npassed: no violations\nreplay: ", silent, StringComparison.Ordinal);
        Assert.Contains("\n3 servers, ", silent, StringComparison.Ordinal);
        Assert.Matches("\ntrace [0-9a-f]{32}\n$", silent);
        Assert.Contains(
            "\n2s scenario: at 2s isolate leader\n",
            await File.ReadAllTextAsync(Path.Combine(_directory.Path, "run.txt")),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_scenario_that_fails_reports_why_and_how_to_repeat_it()
    {
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "s.scenario"), "at 2s expect voters 5\n");
        (string text, _) = await InProcess.EndAsync(1, _directory.Path, null, "simulate", "--scenario", "s.scenario");

        Assert.Contains(
            "\nFAILED after 2s: scenario: expect voters 5: but there are 3\n", text, StringComparison.Ordinal);
        Assert.Contains(
            "\nreplay: dotnet run --project src/RaftSim.Cli -- simulate --scenario s.scenario\n", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a b.scenario", "\"a b.scenario\"")]
    [InlineData("it's(1).scenario", "\"it's(1).scenario\"")]
    [InlineData("it's$1.scenario", "'it'\\''s$1.scenario'")]
    public async Task A_scenario_with_a_special_path_is_quoted(string path, string quoted)
    {
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, path), "for 1s\n");
        (string text, _) = await InProcess.EndAsync(0, _directory.Path, null, "simulate", "--scenario", path);

        // The shell of Windows knows neither single quotes nor variables with a dollar sign.
        quoted = OperatingSystem.IsWindows() ? $"\"{path}\"" : quoted;
        Assert.Contains($" simulate --scenario {quoted}\n", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_scenario_that_cannot_be_read_is_reported_in_one_line()
    {
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "s.scenario"), "seed 1\nservers 0\n");
        Assert.Equal(
            "error: --scenario s.scenario: line 2, column 9: servers 0: must be a whole number from 1 to 1000",
            await InProcess.FailAsync(_directory.Path, null, "simulate", "--scenario", "s.scenario"));
        Assert.StartsWith(
            "error: --scenario none.scenario: ",
            await InProcess.FailAsync(_directory.Path, null, "simulate", "--scenario", "none.scenario"),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_seed_that_does_not_fail_has_nothing_to_shrink()
    {
        string text = await SucceedAsync("simulate --seed 44 --duration 2s --shrink left");

        Assert.Contains("\nnothing to shrink: the run has no violation\n", text, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(Path.Combine(_directory.Path, "left")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Extended]
    [Slow]
    public async Task A_shrunk_failure_is_written_to_a_directory(bool isRange)
    {
        string[] command = "simulate --seed 7 --servers 1 --duration 1s --faults bridge --shrink left".Split(' ');
        string text = isRange
            ? FailingRange.Run(FailingRange.Request with { ShrinkDirectory = "left" }, _directory.Path)
            : (await InProcess.EndAsync(1, _directory.Path, null, command)).Out;

        string file = Path.Combine("left", "seed-7.scenario");
        string quoted = OperatingSystem.IsWindows() ? $"\"{file}\"" : file;
        Assert.Contains(
            $"\nreplay: dotnet run --project src/RaftSim.Cli -- simulate --scenario {quoted}\n", text, StringComparison.Ordinal);
        (string again, _) = await InProcess.EndAsync(1, _directory.Path, null, "simulate", "--scenario", file);
        Assert.Equal(text.TrimEnd('\n').Split('\n')[^1], again.TrimEnd('\n').Split('\n')[^1]);
        string test = await File.ReadAllTextAsync(Path.Combine(_directory.Path, "left", "Seed7Tests.cs"));
        Assert.Matches(@"SimScenario\.Parse\([^)]*\sseed 7\s+servers 1\s+swarm\s+faults bridge\s+for 1s\s", test);
        string trace = await File.ReadAllTextAsync(Path.Combine(_directory.Path, "left", "seed-7.trace"));
        Assert.Contains(" FAILED never-struck: ", trace, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_directory_that_cannot_be_made_is_reported_in_one_line()
    {
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "file"), "");
        string line = await InProcess.FailAsync(_directory.Path, null, "simulate", "--seed", "1", "--shrink", "file/left");

        Assert.StartsWith("error: --shrink file/left: ", line, StringComparison.Ordinal);
    }

    private async Task<string> SucceedAsync(string command) =>
        (await InProcess.EndAsync(0, _directory.Path, null, command.Split(' '))).Out;
}
