using System.Diagnostics;
using System.Text.RegularExpressions;
using RaftSim.Cli;
using RaftSim.Cli.Campaigns;
using RaftSim.Cli.Commands;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Simulation;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests <c>raftsim simulate</c> during a run: its progress, and the detection of worlds that hang.</summary>
[TestGroup(TestGroup.CpuBound)]
public sealed partial class SimulateProgressTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    // A range names the seeds in progress. If the process dies, one of them is the cause.
    [Fact]
    public async Task A_range_lists_the_running_seeds()
    {
        await using InProcess run = InProcess.StartWith(
            _directory.Path,
            terminal => terminal with { Time = new JumpingTime(TimeSpan.FromSeconds(2)) },
            "simulate", "--seeds", $"7..{ulong.MaxValue}", "--duration", "1s");

        Assert.Matches(", running: [0-9]+( [0-9]+)*$", await run.Error.WaitForAsync("running: "));
        Assert.Equal(1, await run.InterruptAsync());
        Assert.DoesNotContain("running: ", run.Out.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_single_world_reports_its_progress()
    {
        using ManualResetEventSlim isTold = new();
        SimWorld world = SimWorld.Swarm(8, servers: 3);
        await using OutputLines told = new();
        Terminal terminal =
            Leaping(default, told) with { Time = new JumpingTime(TimeSpan.FromSeconds(10), SeedWorker.HangTimeout) };
        Task<SimulationResult?> run = Task.Run(() => SingleRun.Run(world, _ => Block(world, isTold), "again", terminal));

        Assert.Matches("^seed 8: 0s simulated in [0-9]+ s$", await told.WaitForAsync("seed 8: "));
        isTold.Set();
        Assert.Equal(8UL, (await run.DefaultTimeout())!.Seed);
    }

    [Fact]
    public void The_time_of_a_process_that_ends_can_be_read()
    {
        for (int i = 0; i < 50; i++)
        {
            using Process process = OperatingSystem.IsWindows() ? Process.Start("cmd", "/c exit") : Process.Start("true");
            while (!process.HasExited)
            {
                Assert.InRange(FreshProcess.CpuTicks(process), 0, TimeSpan.TicksPerMinute);
            }
        }
    }

    [Fact]
    [Slow]
    public async Task One_world_that_hangs_is_reported()
    {
        using ManualResetEventSlim isTold = new();
        SimWorld world = SimWorld.Swarm(8, servers: 3);
        await using OutputLines told = new();
        Terminal terminal = Leaping(TimeSpan.FromMinutes(10), told);

        Assert.Null(SingleRun.Run(world, _ => Block(world, isTold), "again", terminal));
        isTold.Set();
        Assert.Contains(
            "FAILED after 0s: hangs: a step has not finished within 60s\nreplay: again\n",
            told.Text,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null, "\nseed 7\nFAILED after [^:]*: never-struck: ")]
    [InlineData("results", "\nFAILED: 1 of 1 seeds failed\nseed 7 FAILED after [^:]*: never-struck: ")]
    [Slow]
    public async Task A_range_in_which_a_world_hangs_also_reports_a_failure(string? results, string expected)
    {
        using ManualResetEventSlim hangs = new();
        using ManualResetEventSlim isTold = new();
        SimulationRequest request = FailingRange.Request with { Last = 8, ResultsFile = results };
        SimulationResult failure = request.Run((request with { IsRange = false }).CreateWorld(7), _ => { });
        await using OutputLines told = new();
        SeedRangeRunner range = new(request, null, Leaping(TimeSpan.FromMinutes(10), told), workers: 2)
        {
            RunSeed = (worker, seed) => seed == 7 ? Fail() : Hang(worker, request.CreateWorld(seed)),
        };

        Assert.Equal(1, range.Run());
        isTold.Set();
        Assert.Contains("\nseed 8\nFAILED after 0s: hangs: ", told.Text, StringComparison.Ordinal);
        Assert.Matches(expected, told.Text);

        SimulationResult Fail()
        {
            Assert.True(hangs.Wait(Wait.Timeout));
            return failure;
        }

        // The watched run begins when the progress shows that the failure is recorded.
        SimulationResult Hang(SeedWorker worker, SimWorld world)
        {
            hangs.Set();
            told.WaitForAsync("1 of 2 seeds").GetAwaiter().GetResult();
            return worker.Run(world, () => Block(world, isTold));
        }
    }

    [Fact]
    [Slow]
    public async Task An_interrupted_world_keeps_its_output()
    {
        await using InProcess run = InProcess.StartWith(
            _directory.Path,
            terminal => terminal with { Time = new JumpingTime(TimeSpan.FromSeconds(2)) },
            "simulate", "--seed", "8", "--servers", "3", "--duration", "8760h", "--trace", "trace", "--html", "page.html");

        await run.Error.WaitForAsync(ProgressOfSeed8().IsMatch);

        Assert.Equal(1, await run.InterruptAsync());
        Assert.Matches("(?m)^interrupted after [0-9a-z.]+ of virtual time: the run is incomplete$", run.Error.Text);
        Assert.Contains("3 servers, ", run.Out.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("\ntrace ", run.Out.Text, StringComparison.Ordinal);
        string trace = await File.ReadAllTextAsync(Path.Combine(_directory.Path, "trace"));
        Assert.EndsWith("\n", trace, StringComparison.Ordinal);
        string page = await File.ReadAllTextAsync(Path.Combine(_directory.Path, "page.html"));
        Assert.EndsWith("</html>\n", page, StringComparison.Ordinal);
        Assert.Contains("\"whole\":0", page, StringComparison.Ordinal);
    }

    [Fact]
    [Slow]
    public void A_second_run_is_watched_like_the_first()
    {
        SeedWorker worker = new(new JumpingTime(TimeSpan.FromMinutes(10)));
        worker.Watch(SimWorld.Swarm(8, servers: 3));
        Assert.False(worker.PollForHang());
        worker.Watch(SimWorld.Swarm(8, servers: 3));
        Assert.False(worker.PollForHang());
        Assert.True(worker.PollForHang());
    }

    // A run that hardly gets any processor time does not count as hanging. One that computes without progress
    // does, and so does one that waits for a very long time.
    [Theory]
    [InlineData(59, 59, false)]
    [InlineData(60, 29, false)]
    [InlineData(60, 30, true)]
    [InlineData(599, 0, false)]
    [InlineData(600, 0, true)]
    [Slow]
    public void A_run_on_a_busy_machine_does_not_hang(int waited, int computed, bool isOver) => Assert.Equal(
        isOver,
        HangDetector.IsHung(TimeSpan.FromMinutes(1), TimeSpan.FromSeconds(waited), TimeSpan.FromSeconds(computed)));

    [Fact]
    [Slow]
    public void A_fresh_process_that_prints_nothing_is_abandoned()
    {
        SimulationRequest request = new(8, 8, 3, SimWorld.DurationMax, FaultPlan.All, null, null);
        string line = FreshProcess.Confirm(request, SimWorld.Swarm(8).Result, TimeSpan.Zero, TimeProvider.System);
        Assert.Equal(
            "NOT REPRODUCED in a fresh process, which printed nothing for 0s: this is also a bug in the simulator", line);
    }

    [Fact]
    public async Task Help_names_every_fault()
    {
        (string text, _) = await InProcess.EndAsync(0, _directory.Path, null, "simulate", "--help");
        string words = string.Join(' ', text.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries));
        Assert.Contains(
            $"The faults are: {string.Join(", ", FaultCounts.Kinds.ToArray().Select(FaultCounts.NameOf))}.",
            words,
            StringComparison.Ordinal);
        Assert.Contains(" --twice Runs every world a second time", words, StringComparison.Ordinal);
    }

    private static SimulationResult Block(SimWorld world, ManualResetEventSlim told)
    {
        Assert.True(told.Wait(Wait.Timeout));
        return world.Result;
    }

    private Terminal Leaping(TimeSpan leap, TextWriter told) => new()
    {
        Out = told,
        Error = told,
        CurrentDirectory = _directory.Path,
        Time = new JumpingTime(leap),
    };

    [GeneratedRegex("^seed 8: [0-9]+[hm][0-9]")]
    private static partial Regex ProgressOfSeed8();
}
