using Microsoft.Extensions.Time.Testing;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests;

/// <summary>Tests that no wait passes by timing out.</summary>
public sealed class WaitTests
{
    [Theory]
    [InlineData("new TaskCompletionSource().Task")]
    [InlineData("server.Status.Term == default")]
    [InlineData("a stable cluster")]
    public async Task A_timeout_names_the_condition_the_servers_and_their_events(string what)
    {
        FakeTimeProvider clock = new();
        TestReport.Begin(clock);
        await using ServerHost server = await TestBed.StartSingleAsync();
        await Wait.ForEventAsync(static one => one.Event.Kind == ServerEventKind.HealthChanged);
        Task wait = what switch
        {
            "a stable cluster" => ClusterBarrier.StabilizeAsync([server], voters: 2),
            "server.Status.Term == default" => Wait.UntilAsync(() => server.Status.Term == default),
            _ => new TaskCompletionSource().Task.DefaultTimeout(),
        };

        clock.Advance(Wait.Timeout);

        string message = (await Assert.ThrowsAsync<WaitTimeoutException>(() => wait)).Message;
        Assert.Contains(what, message, StringComparison.Ordinal);
        Assert.Contains("s1: Running, Leader in term", message, StringComparison.Ordinal);
        Assert.Contains($"s1: {TestReport.Current.Events.First().Event.Text}", message, StringComparison.Ordinal);
    }
}
