using BenchmarkDotNet.Reports;
using BenchmarkDotNet.Running;
using RaftSim.Benchmarks;

IEnumerable<Summary> summaries = BenchmarkSwitcher.FromAssembly(typeof(ShortRunConfig).Assembly).Run(args, new ShortRunConfig());

// Below the table, where it is read.
BenchmarkDirectory.WarnIfInMemory(Path.GetTempPath());

// A benchmark throws if it did not do what it measures. Its row then shows NA, and the run must not count as a success.
return summaries.All(summary => !summary.HasCriticalValidationErrors && summary.Reports.All(report => report.Success)) ? 0 : 1;
