using BenchmarkDotNet.Columns;
using BenchmarkDotNet.Configs;
using BenchmarkDotNet.Diagnosers;
using BenchmarkDotNet.Exporters;
using BenchmarkDotNet.Jobs;
using BenchmarkDotNet.Loggers;
using BenchmarkDotNet.Toolchains.InProcess.Emit;
using BenchmarkDotNet.Validators;

namespace RaftSim.Benchmarks;

/// <summary>
/// Runs a few iterations of each benchmark, so that all of them together take minutes. They run in this process: an
/// iteration takes milliseconds, and a separate process for each row would take longer than the row itself.
/// </summary>
internal sealed class ShortRunConfig : ManualConfig
{
    public ShortRunConfig()
    {
        // The toolchain's default timeout of 5 minutes per row would abort the whole run on a slow machine.
        InProcessEmitToolchain toolchain = new(TimeSpan.FromDays(1), logOutput: true);

        // BenchmarkDotNet ignores --job if there is a default job.
        if (!HasOption("--job", "-j"))
        {
            AddJob(Job.Default.WithWarmupCount(5).WithIterationCount(15).AsDefault());
        }

        // A mutator changes the job that the command line names, and adds none.
        AddJob(Job.Default.WithToolchain(toolchain).AsMutator());
        AddValidator(JitOptimizationsValidator.FailOnError);
        AddDiagnoser(new MemoryDiagnoser(new MemoryDiagnoserConfig(displayGenColumns: false)));
        AddColumnProvider(DefaultColumnProviders.Instance);
        AddColumn(StatisticColumn.Median, new PerSecondColumn());
        HideColumns(Column.StdDev);
        AddLogger(ConsoleLogger.Default);
        AddExporter(MarkdownExporter.GitHub);
    }

    /// <summary>Whether the command line has one of these options.</summary>
    public static bool HasOption(params string[] names) => Environment.GetCommandLineArgs()
        .Any(argument => names.Contains(argument.Split('=')[0], StringComparer.OrdinalIgnoreCase));
}
