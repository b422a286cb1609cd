using System.Collections.Concurrent;
using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>Pauses all servers at once, and requires that none of them blames a healthy one for that silence.</summary>
internal sealed class ClusterPauseCheck(ScheduleRun run)
{
    private readonly ClusterDriver _cluster = run.Cluster;
    private readonly ConcurrentQueue<string> _violations = new();
    private int[] _healthy = [];

    public async Task RunAsync(int milliseconds)
    {
        _cluster.Heal();
        run.ResumeAll();
        Duration failureTimeout = _cluster.Setup.ApplyTo(new(), 0).FailureTimeout;
        if (Duration.Milliseconds(milliseconds) < failureTimeout)
        {
            await PauseAllAsync(milliseconds);
            run.ResumeAll();
            return;
        }

        // Until the failure timeout has passed, an earlier fault may still fail a server.
        int timeout = (int)failureTimeout.ToTimeSpan().TotalMilliseconds;
        await run.WaitAsync(timeout + (timeout / 2));
        AutopilotState? health = await run.GetHealthAsync();
        _healthy =
        [
            .. run.Members.Intersect(run.ExpectedMembers).Where(server => health?.Find(IdOf(server)) is { Health.Healthy: true }),
        ];
        int[] observers = await FindObserversAsync();
        await PauseAllAsync(milliseconds);

        // These requests are handled before the servers can hear from each other again.
        foreach (int observer in observers)
        {
            _cluster.Send(observer, new GetAgentRequest(), reply => CheckMemberList(observer, reply));
        }

        _cluster.Events.Observer = CheckEvent;
        run.ResumeAll();
        await run.WaitAsync(timeout / 2);
        _cluster.Events.Observer = null;
        foreach (int server in _healthy.Except(run.Members).Where(_cluster.IsRunning))
        {
            _violations.Enqueue($"s{server} was pruned after the pause");
        }

        CheckFailedException.ThrowIf(_violations.FirstOrDefault());
    }

    // A follower's member list may lag behind the leader's.
    private async Task<int[]> FindObserversAsync()
    {
        List<int> observers = [];
        foreach (int server in _healthy)
        {
            if (await run.RequestAsync(server, new GetAgentRequest()) is AgentReply reply && !FailedIn(reply).Any())
            {
                observers.Add(server);
            }
        }

        return [.. observers];
    }

    private async Task PauseAllAsync(int milliseconds)
    {
        await Task.WhenAll(Enumerable.Range(0, _cluster.Count).Select(server => run.PauseAsync(server, int.MaxValue)));
        await run.WaitAsync(milliseconds);
    }

    private void CheckMemberList(int observer, ServerReply reply)
    {
        if (reply is not AgentReply agent)
        {
            return;
        }

        foreach (int server in FailedIn(agent))
        {
            _violations.Enqueue($"s{observer} lists s{server} as failed after the pause");
        }
    }

    private void CheckEvent(ServerEvent raised)
    {
        if (raised.Code is { Action: EventAction.Contact, Phase: EventPhase.Failed, Reason: ReasonCode.Silent }
            && _healthy.Any(server => IdOf(server) == raised.Subject))
        {
            _violations.Enqueue($"after the pause, {raised.Text}");
        }
    }

    private IEnumerable<int> FailedIn(AgentReply reply) =>
        _healthy.Where(server => reply.Members.Any(member => member.Id == IdOf(server) && member.Status == NodeStatus.Failed));

    private ServerId IdOf(int server) => _cluster.StateOf(server).Id;
}
