using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests a machine that starts with a wrong clock, which is corrected later.</summary>
public sealed class WallClockTests
{
    private static readonly DateTimeOffset _wrong = new(1970, 1, 2, 0, 0, 0, TimeSpan.Zero);
    private static readonly DateTimeOffset _right = new(2026, 1, 2, 0, 0, 0, TimeSpan.Zero);

    [Fact]
    public async Task A_corrected_clock_is_followed()
    {
        Clock clock = new() { Start = _wrong };
        DateTimeOffset last = default;
        StubStateMachine machine = new()
        {
            OnApply = (entry, _) => last = DateTimeOffset.UnixEpoch.AddTicks(entry.Time.UnixNanos / 100),
        };
        await using ServerHost server = await TestBed.StartSingleAsync(machine, options => options.SystemTime = clock);
        await ProposeAsync(server);
        Assert.Equal(1970, last.Year);
        await Wait.ForEventAsync(static one => one.Event.Code.Action == EventAction.JudgeHealth);

        clock.Start = _right;
        await ProposeAsync(server);
        Assert.Equal(2026, last.Year);
        AutopilotHealthReply health = Assert.IsType<AutopilotHealthReply>(
            await server.RequestAsync(new GetAutopilotHealthRequest()).DefaultTimeout());
        WallTime since = health.State!.Servers[0].Health.StableSince;
        Assert.InRange(DateTimeOffset.UnixEpoch.AddTicks(since.UnixNanos / 100), _right, _right + Wait.Timeout);
    }

    private static async Task ProposeAsync(ServerHost server) => Assert.IsType<CommandReply>(
        await server.RequestAsync(new ProposeRequest(new byte[1])).DefaultTimeout());

    // The monotonic clock of the system, with an adjustable wall clock.
    private sealed class Clock : TimeProvider
    {
        private readonly long _origin = System.GetTimestamp();

        public DateTimeOffset Start { get; set; }

        public override DateTimeOffset GetUtcNow() => Start + GetElapsedTime(_origin);
    }
}
