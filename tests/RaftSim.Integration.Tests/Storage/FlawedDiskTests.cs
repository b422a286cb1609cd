using RaftSim.Storage;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Storage;

/// <summary>Tests that the conformance suite for disks ends, and names the broken rule.</summary>
public sealed class FlawedDiskTests
{
    public enum DiskFlaw { SubmitHangs, SubmitThrows, NeverCompletes, WrongTicket, ReopenHangs, IgnoresWrites }

    [Theory]
    [InlineData(DiskFlaw.SubmitHangs, "Submit returns")]
    [InlineData(DiskFlaw.SubmitThrows, "Submit returns")]
    [InlineData(DiskFlaw.NeverCompletes, "Every operation completes")]
    [InlineData(DiskFlaw.WrongTicket, "Every operation completes")]
    [InlineData(DiskFlaw.ReopenHangs, "What was synced is durable")]
    [InlineData(DiskFlaw.IgnoresWrites, "What was synced is durable")]
    public void A_flaw_fails_with_the_rule_that_it_breaks(DiskFlaw flaw, string expected)
    {
        TaskCompletionSource ended = new();
        Suite suite = new(flaw, ended.Task);
        suite.Watchdog.LimitOf = rule => TimeSpan.FromMilliseconds(
            rule.Text.StartsWith(expected, StringComparison.Ordinal) ? 300 : 1_000 * rule.Seconds);

        Exception? failure = Record.Exception(suite.Synced_data_survives_reopening);
        ended.SetResult();

        Assert.StartsWith($"Broken rule: {expected}", failure?.Message);
    }

    private sealed class Suite(DiskFlaw flaw, Task testEnded) : DiskConformance, IDisk
    {
        private readonly MemoryDisk _disk = new();

        protected override IDisk Disk => this;

        public void Submit(in DiskOp op)
        {
            HangIf(DiskFlaw.SubmitHangs);
            _disk.Submit(flaw switch
            {
                DiskFlaw.SubmitThrows => throw new IOException("no space"),
                DiskFlaw.WrongTicket => op with { Ticket = 0 },
                DiskFlaw.IgnoresWrites => op with { Data = default },
                _ => op,
            });
        }

        protected override DiskCompletion AwaitCompletion()
        {
            HangIf(DiskFlaw.NeverCompletes);
            return _disk.TryTakeCompletion(out DiskCompletion completion) ? completion : default;
        }

        protected override void Reopen() => HangIf(DiskFlaw.ReopenHangs);

        private void HangIf(DiskFlaw hanging) => (flaw == hanging ? testEnded : Task.CompletedTask).Wait();
    }
}
