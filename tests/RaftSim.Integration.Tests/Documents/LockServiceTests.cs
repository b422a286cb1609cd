using System.Text;
using System.Text.Json;
using RaftSim.Server;
using RaftSim.Simulation;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>Runs the lock service of the manual under all faults, with callers, renewals, readers and a leader's job.</summary>
[TestGroup(TestGroup.CpuBound)]
public sealed class LockServiceTests
{
    private const string Page = "examples/lock-service/LOCK_SERVICE.md";
    private const string Machine = "Locks";

    [Fact]
    public void The_lock_service_keeps_its_invariants()
    {
        Campaign campaign = new(new PageCode(Page).Load(Machine));
        campaign.Run(Repeats.Of(2, 2_000), FaultSeeds.First);
        Assert.NotEqual(0, campaign.Renewals);
        Assert.NotEqual(0, campaign.Releases);
    }

    // The campaign finds a service that renews a lease for a caller without its fencing token.
    [Fact]
    [Slow]
    public void A_renewal_that_ignores_the_fencing_token_is_found()
    {
        PageCode code = new(Page, static text => text.Replace(
            "held?.Fence != (command as Renew)?.Fence", "(held is null) == (command is Renew)", StringComparison.Ordinal));
        Campaign campaign = new(code.Load(Machine));
        Assert.Contains(
            "holder-renews", Assert.Throws<SimulationFailedException>(() => campaign.Run(2)).Message, StringComparison.Ordinal);
    }

    private sealed class Campaign(Type machine)
    {
        private const int Locks = 3;

        // The number of the latest holder of each lock in the present world. A workload could only guess it.
        private readonly ulong[] _fences = new ulong[Locks];
        private int _jobCommands;

        public int Renewals { get; private set; }

        public int Releases { get; private set; }

        public void Run(int seeds, ulong firstSeed = 1)
        {
            Workload workload = Workload.Of(
                static random => Command(random.Below(Locks), 2, random.Below(5) == 0 ? random.Below(100) : null),
                static random => Encoding.UTF8.GetBytes($"\"{random.Below(Locks)}\""));
            new ServiceTest<IStateMachine>(() => (IStateMachine)Activator.CreateInstance(machine)!, workload) { Adjust = Begin }
                .InOrder(
                    "fence-grows",
                    static done => Grant.Of(done) is { Shown: null } grant ? grant.Name : null,
                    static (earlier, later) => Grant.Of(later)!.Fence > Grant.Of(earlier)!.Fence)
                .InOrder("holder-renews", Note, static (earlier, later) => Grant.Of(later) is not { Shown: { } shown } renewal
                    || (shown == renewal.Fence && (later.Restores > earlier.Restores || shown == Grant.Of(earlier)!.Fence)))
                .InOrder("lease-lasts", static done => Grant.Of(done)?.Name, static (earlier, later) =>
                    Grant.Of(later)!.Shown is not null || later.Restores > earlier.Restores
                    || later.AppliedAt >= earlier.AskedAt + TimeSpan.FromSeconds(Grant.Of(earlier)!.Seconds))
                .Run(seeds, firstSeed);
        }

        private static byte[] Command(ulong name, int seconds, ulong? fence) => Encoding.UTF8.GetBytes(fence is null
            ? $$"""{"$type":"acquire","Name":"{{name}}","Seconds":{{seconds}}}"""
            : $$"""{"$type":"renew","Name":"{{name}}","Seconds":{{seconds}},"Fence":{{fence}}}""");

        private SimOptions Begin(SimOptions options)
        {
            Array.Clear(_fences);
            _jobCommands = 0;
            return options with { LeaderJob = RenewOrRelease };
        }

        // Each tenure looks after one lock. The commands of a job that is paused or cut off arrive late, with an old number.
        private byte[] RenewOrRelease(ulong tenure) =>
            Command(tenure % Locks, ++_jobCommands % 8 == 0 ? 0 : 3, _fences[tenure % Locks]);

        private string? Note(SimCommand done)
        {
            if (Grant.Of(done) is not { } grant)
            {
                return null;
            }

            _fences[grant.Name[0] - '0'] = grant.Fence;
            Renewals += grant is { Shown: not null, Seconds: > 0 } ? 1 : 0;
            Releases += grant.Seconds == 0 ? 1 : 0;
            return grant.Name;
        }
    }

    // A command that has got a lease. Only a renewal shows a number.
    private sealed record Grant(string Name, int Seconds, ulong? Shown, ulong Fence)
    {
        public static Grant? Of(SimCommand done)
        {
            JsonElement command = JsonElement.Parse(done.Entry.Payload.Span);
            return JsonElement.Parse(done.Answer.Span) is { ValueKind: JsonValueKind.Object } lease
                ? new(
                    command.GetProperty(nameof(Name)).GetString()!,
                    command.GetProperty(nameof(Seconds)).GetInt32(),
                    command.TryGetProperty(nameof(Fence), out JsonElement shown) ? shown.GetUInt64() : null,
                    lease.GetProperty(nameof(Fence)).GetUInt64())
                : null;
        }
    }
}
