using System.Text.RegularExpressions;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Tests.Machines;
using RaftSim.Simulation.Tests.Scenarios;
using RaftSim.Simulation.Tests.Timing;
using RaftSim.Simulation.Tests.Worlds;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests that every checker has a test that triggers it.</summary>
public sealed class EveryCheckerTests
{
    // The test class that triggers each checker, with a forged history or a defect planted in a world.
    private static readonly SortedDictionary<string, Type> Tripped = new(StringComparer.Ordinal)
    {
        ["all-follow"] = typeof(LivenessUnderFaultsTests),
        ["announcements"] = typeof(ServerTalkTests),
        ["autopilot-events"] = typeof(AutopilotReportTests),
        ["autopilot-safety"] = typeof(AutopilotCheckerTests),
        ["batches"] = typeof(CallingCheckerTests),
        ["callers-answered"] = typeof(CallersAnsweredTests),
        ["calm-answers"] = typeof(FalseAnswerTests),
        ["checksums"] = typeof(ChecksumTests),
        ["command-order"] = typeof(ClusterTimeTests),
        ["committed-never-changes"] = typeof(RaftCheckerTests),
        ["committed-on-quorum"] = typeof(RaftCheckerTests),
        ["commits-owed"] = typeof(OwedStepsTests),
        ["compaction"] = typeof(FolderCheckerTests),
        ["configuration-safety"] = typeof(ConfigurationCheckerTests),
        ["damage-noticed"] = typeof(FolderCheckerTests),
        ["dead-removed"] = typeof(ChangesDueTests),
        ["durability"] = typeof(CommandCheckerTests),
        ["elected-by-majority"] = typeof(ElectedByMajorityTests),
        ["election-safety"] = typeof(RaftCheckerTests),
        ["elections-begin"] = typeof(ElectionsBeginTests),
        ["exactly-once"] = typeof(CommandCheckerTests),
        ["explanations"] = typeof(AutopilotReportTests),
        ["false-alarms"] = typeof(PlantedDefectTests),
        ["health-truth"] = typeof(AutopilotCheckerTests),
        ["join-answers"] = typeof(FalseAnswerTests),
        ["known-commands"] = typeof(MalformedCommandTests),
        ["lanes"] = typeof(ServerTalkTests),
        ["leader-append-only"] = typeof(RaftCheckerTests),
        ["leader-completeness"] = typeof(RaftCheckerTests),
        ["linearizability"] = typeof(LinearizabilityTests),
        ["leader-jobs"] = typeof(LeaderJobTests),
        ["leaders-resign"] = typeof(LeaderDutiesTests),
        ["leaders-stay"] = typeof(LivenessUnderFaultsTests),
        ["lease-promises"] = typeof(LeasePromisesTests),
        ["liveness"] = typeof(PlantedDefectTests),
        ["liveness-under-faults"] = typeof(LivenessUnderFaultsTests),
        ["log-matching"] = typeof(RaftCheckerTests),
        ["log-memory"] = typeof(PagedLogTests),
        ["meetings"] = typeof(MeetingTests),
        ["member-reports"] = typeof(FalseAnswerTests),
        ["never-struck"] = typeof(SwarmTests),
        ["no-exceptions"] = typeof(BrokenWorldTests),
        ["no-fatal"] = typeof(PlantedDefectTests),
        ["old-releases"] = typeof(OldReleaseTests),
        ["one-answer"] = typeof(PlantedDefectTests),
        ["one-vote"] = typeof(OneVoteTests),
        ["one-voter-per-zone"] = typeof(PlantedDefectTests),
        ["operator-answers"] = typeof(OperatorAnswersTests),
        ["orderly-stops"] = typeof(FalseAnswerTests),
        ["policy-report"] = typeof(PolicyReportTests),
        ["promises-kept"] = typeof(PromisesKeptTests),
        ["promptness"] = typeof(LeaderDutiesTests),
        ["quorum-kept"] = typeof(PolicyActsTests),
        ["reads-confirmed"] = typeof(LeaderDutiesTests),
        ["reads-see-commits"] = typeof(ReadsSeeCommitsTests),
        ["reconnections"] = typeof(OwedStepsTests),
        ["recovery"] = typeof(RecoveryDrillTests),
        ["record-history"] = typeof(RecordCheckerTests),
        ["refinement"] = typeof(RefinementTests),
        ["removal-answers"] = typeof(FalseAnswerTests),
        ["replies-owed"] = typeof(OwedStepsTests),
        ["requests-repeated"] = typeof(FalseAnswerTests),
        ["required"] = typeof(RunTimesTests),
        ["restore-answers"] = typeof(SaveCheckerTests),
        ["same-answers"] = typeof(OwnMachineTests),
        ["same-skips"] = typeof(FatalCommandTests),
        ["same-state"] = typeof(BrokenWorldTests),
        ["saved-states"] = typeof(SaveCheckerTests),
        ["scenario"] = typeof(SimScenarioTests),
        ["session-answers"] = typeof(FalseAnswerTests),
        ["session-calls"] = typeof(CallingCheckerTests),
        ["sessions-last"] = typeof(PlantedDefectTests),
        ["settings-history"] = typeof(SettingsHistoryTests),
        ["shared-reads"] = typeof(CallingCheckerTests),
        ["state-machine-safety"] = typeof(CommandCheckerTests),
        ["state-on-disk"] = typeof(StateOnDiskTests),
        ["stats-rounds"] = typeof(AutopilotReportTests),
        ["status-answers"] = typeof(FalseAnswerTests),
        ["steps-in-order"] = typeof(PolicyActsTests),
        ["storage-trials"] = typeof(Storage.StorageTrialTests),
        ["stored-format"] = typeof(FolderCheckerTests),
        ["time-passes"] = typeof(PlantedDefectTests),
        ["token-checks"] = typeof(RecordCheckerTests),
        ["tolerance-kept"] = typeof(PolicyActsTests),
        ["transfer-answers"] = typeof(FalseAnswerTests),
        ["trials"] = typeof(TrialTests),
        ["true-answers"] = typeof(FalseAnswerTests),
        ["true-events"] = typeof(ServerTalkTests),
        ["upgrade-ends"] = typeof(PlantedDefectTests),
        ["voters-recorded"] = typeof(PolicyActsTests),
        ["voters-replaced"] = typeof(PolicyActsTests),
        ["votes-given"] = typeof(ChangesDueTests),
        ["votes-owed"] = typeof(OwedStepsTests),
        ["wait-answers"] = typeof(FalseAnswerTests),
        ["wakes"] = typeof(ClusterTimeTests),
        ["watches"] = typeof(WatchTests),
        ["workload"] = typeof(OwnMachineTests),
    };

    // These observe a world like checkers, but never report a violation under their own names.
    private static readonly string[] Watchers = ["autopilot", "registry", "states", "times", "service"];

    // Goal: the list above is complete. It contains exactly the names that the code uses for causes of a failed run.
    [Fact]
    public void Every_name_of_a_checker_is_in_the_list()
    {
        string code = string.Concat(Sources("src/RaftSim.Simulation").Select(File.ReadAllText));
        IEnumerable<string> given = Regex
            .Matches(
                code,
                """(?:new ViolationException\(|\bFail\(|\bnew\(|\bName =>?)\s*"(?<name>[a-z-]+)""" + "\"",
                RegexOptions.ExplicitCapture,
                TimeSpan.FromMinutes(1))
            .Select(match => match.Groups["name"].Value);
        Assert.Equal(Tripped.Keys.Concat(Watchers).Order(StringComparer.Ordinal), given.Distinct().Order(StringComparer.Ordinal));
    }

    // Goal: each checker is triggered in its listed test class, which names or creates it and expects a violation.
    [Fact]
    public void Every_checker_is_tripped_by_a_test()
    {
        IReadOnlyList<IChecker> checkers = new SimWorld(seed: 1).Checkers;
        Assert.Subset(Tripped.Keys.Concat(Watchers).ToHashSet(), checkers.Select(checker => checker.Name).ToHashSet());
        Assert.All(Tripped, tripped =>
        {
            string tests = File.ReadAllText(Sources("tests/RaftSim.Simulation.Tests")
                .Single(file => Path.GetFileNameWithoutExtension(file) == tripped.Value.Name));
            string? type = checkers.FirstOrDefault(checker => checker.Name == tripped.Key)?.GetType().Name;
            Assert.Matches(@"\bCaught\(|\bViolation\b|ViolationException|FailedException", tests);
            Assert.True(
                tests.Contains($"\"{tripped.Key}\"", StringComparison.Ordinal)
                || (type is not null && Regex.IsMatch(tests, $@"\bnew {type}\(|\b{type} \w+ = new\(|\b{type} _\w+;")),
                $"{tripped.Key} is not in {tripped.Value.Name}");
        });
    }

    private static IEnumerable<string> Sources(string folder)
    {
        string root = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(root, "RaftSim.sln")))
        {
            root = Path.GetDirectoryName(root)!;
        }

        return Directory.EnumerateFiles(Path.Combine(root, folder), "*.cs", SearchOption.AllDirectories)
            .Where(file => !file.Contains("/obj/", StringComparison.Ordinal) && !file.Contains("/bin/", StringComparison.Ordinal))
            .Order(StringComparer.Ordinal);
    }
}
