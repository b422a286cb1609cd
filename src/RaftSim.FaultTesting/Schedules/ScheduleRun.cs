using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>Gives the steps of a schedule the same meaning on every target.</summary>
/// <remarks>Time is counted in ticks, so that a stalled test process does not run into a timeout.</remarks>
internal sealed class ScheduleRun
{
    /// <summary>Longer than the servers' request timeout, so that every running server responds.</summary>
    public const int ResponseTimeoutMilliseconds = 3_000;

    private const int StepWaitMilliseconds = 300;
    private const int ElectionWaitMilliseconds = 1_000;
    private const int RecoveryTimeoutMilliseconds = 90_000;

    private readonly Dictionary<int, long> _pausedUntil = [];

    // The servers whose removal was requested, and those for which it was acknowledged. The latter stay down until a join.
    private readonly HashSet<int> _mayHaveLeft = [];
    private readonly SortedSet<int> _left = [];
    private long _now;
    private bool _isUpgrading;
    private volatile bool _hasEnded;

    public ScheduleRun(ClusterDriver cluster)
    {
        Cluster = cluster;
        History = new(cluster);
        Clients = new(cluster, History);
        Operations = new(this);
        Readmissions = new(cluster);
        Hosted = new(this);
        cluster.Hosted = cluster.Setup.HasHostedCode ? Hosted : null;
        cluster.SampleQueries = History.Queries;
        cluster.SendForJob = (server, command) =>
        {
            if (!HasEnded)
            {
                Operations.SendForJob(server, command);
            }
        };
    }

    public ClusterDriver Cluster { get; }

    public RequestHistory History { get; }

    public BackgroundClients Clients { get; }

    public ScheduledClients Operations { get; }

    public Readmissions Readmissions { get; }

    public HostedCode Hosted { get; }

    /// <summary>Whether a check of the user has looked at the requests, and thus at their refusals.</summary>
    public bool WereRequestsInspected { get; set; }

    /// <summary>Whether no client may send further requests.</summary>
    public bool HasEnded => _hasEnded;

    /// <summary>The running servers, except those outside the leader's configuration.</summary>
    public int[] Members
    {
        get
        {
            Configuration? configuration = Cluster.Leader is int leader ? Cluster.StateOf(leader).Configuration : null;
            return [.. Enumerable.Range(0, Cluster.Count).Where(Cluster.IsRunning).Where(IsMember)];

            bool IsMember(int server) => configuration?.Contains(Cluster.StateOf(server).Id) ?? true;
        }
    }

    /// <summary>
    /// The servers that must be members after healing. A joining server needs an initial server for its join request, and a
    /// pruned server can return only through a member that it knows.
    /// </summary>
    public IEnumerable<int> ExpectedMembers =>
        Enumerable.Range(0, Cluster.Setup.Schedule.Servers).All(_mayHaveLeft.Contains)
            ? []
            : Enumerable.Range(0, Cluster.Count).Except(_mayHaveLeft).Where(ReturnsAtHealing).Where(KnowsMember);

    /// <summary>
    /// Returns whether healing starts a server. Of those that share an address, a quorum can need only the one admitted last.
    /// </summary>
    public bool ReturnsAtHealing(int server) => !_left.Contains(server) && LastAdmittedAtAddressOf(server) == server;

    /// <summary>Starts the servers, and waits until they have formed a cluster.</summary>
    public async Task StartAsync()
    {
        await Cluster.StartAsync();
        await RequireAsync("the servers did not form a cluster", async () =>
            Cluster.Leader is int leader && Members.Length == Cluster.Count && await IsServingAsync(leader));

        // A majority suffices for that, but the first check may look at any server's configuration.
        await RequireAsync("a server did not apply the initial configuration", () =>
            Task.FromResult(Array.TrueForAll(Members, server => Cluster.StateOf(server).Applied > LogIndex.Zero)));
        Array.ForEach(Members, Clients.Start);
    }

    /// <summary>Stops all clients and the leader job.</summary>
    public void End()
    {
        _hasEnded = true;
        Clients.Stop();
    }

    /// <summary>Resolves a step's server number against the current cluster.</summary>
    public int Resolve(int server) => server == FaultStep.Leader
        ? Cluster.Leader ?? Enumerable.Range(0, Cluster.Count).FirstOrDefault(Cluster.IsRunning)
        : server % Cluster.Count;

    /// <summary>Advances time by one tick. Throws if a check has failed.</summary>
    public async Task TickAsync()
    {
        Readmissions.Poll();
        await Cluster.TickAsync();
        _now += ClusterDriver.TickMilliseconds;
        CheckFailedException.ThrowIf(History.Violation);
        CheckFailedException.ThrowIf(Operations.Failure);
        ResumeWhere(until => until <= _now);
    }

    public Task WaitAsync(int milliseconds) => WaitUntilAsync(static () => false, milliseconds);

    /// <summary>Waits until a condition holds or the timeout expires.</summary>
    public async Task WaitUntilAsync(Func<bool> condition, int milliseconds)
    {
        long end = _now + milliseconds;
        while (_now < end && !condition())
        {
            await TickAsync();
        }
    }

    /// <summary>Retries an attempt until it succeeds. Fails the run if that takes longer than any recovery should.</summary>
    public async Task RequireAsync(string failure, Func<Task<bool>> attempt, string hint = "")
    {
        long end = _now + RecoveryTimeoutMilliseconds;
        while (!await attempt())
        {
            if (_now >= end)
            {
                AutopilotState? health = await GetHealthAsync();
                IEnumerable<string> servers = Enumerable.Range(0, Cluster.Count)
                    .Select(server => (View: new ServerView(Cluster, server, health), State: Cluster.StateOf(server)))
                    .Select(static one => $"\n  {one.View}, {one.State.Role}, last index {one.State.LastIndex}, "
                        + $"applied {one.State.Applied}, healthy: {one.View.IsHealthy}");
                throw new CheckFailedException(
                    $"{failure} within {RecoveryTimeoutMilliseconds / 1_000} s{hint}{string.Concat(servers)}");
            }

            await TickAsync();
        }
    }

    /// <summary>Sends a command or query of the schedule.</summary>
    public Task SendAsync(FaultStep operation)
    {
        TaskCompletionSource done = new();
        Operations.Start([operation], done.SetResult);
        return WaitUntilAsync(() => done.Task.IsCompleted, StepWaitMilliseconds);
    }

    /// <summary>Sends a request. Returns <see langword="null"/> if it is still in flight at the timeout.</summary>
    public Task<ServerReply?> RequestAsync(int server, ServerRequest request, int milliseconds = StepWaitMilliseconds) =>
        ResponseOfAsync(responded => History.Send(server, request, responded), milliseconds);

    /// <summary>Returns whether a server completes a write and a read.</summary>
    public async Task<bool> IsServingAsync(int server) =>
        await ResponseOfAsync(responded => History.Increment(server, "probe", responded), ResponseTimeoutMilliseconds)
            is WriteRecordsReply
        && await ResponseOfAsync(responded => History.Read(server, responded), ResponseTimeoutMilliseconds) is RecordsReply;

    /// <summary>Returns the leader's autopilot state; <see langword="null"/> if no leader responds.</summary>
    public async Task<AutopilotState?> GetHealthAsync() => Cluster.Leader is int leader && !IsPaused(leader)
        ? (await RequestAsync(leader, new GetAutopilotHealthRequest()) as AutopilotHealthReply)?.State
        : null;

    public Task CrashAsync(int server)
    {
        _pausedUntil.Remove(server);
        return Cluster.IsRunning(server) ? Cluster.CrashAsync(server) : Task.CompletedTask;
    }

    /// <summary>Starts a server, unless it runs, has left, or another one runs at its address.</summary>
    public Task StartAsync(int server)
    {
        if (Cluster.IsRunning(server) || _left.Contains(server) || Cluster.OthersAtAddressOf(server).Any(Cluster.IsRunning))
        {
            return Task.CompletedTask;
        }

        _pausedUntil.Remove(server);
        return Cluster.StartAsync(server);
    }

    /// <summary>Starts a server, unless it runs or has left. Another one that runs at its address is crashed first.</summary>
    public async Task StartAtAddressAsync(int server)
    {
        if (!_left.Contains(server))
        {
            await Task.WhenAll(Cluster.OthersAtAddressOf(server).Select(CrashAsync));
            await StartAsync(server);
        }
    }

    public async Task RestartAsync(int server)
    {
        await CrashAsync(server);
        await StartAtAddressAsync(server);
    }

    /// <summary>Crashes all servers at once, and starts them again.</summary>
    public async Task LosePowerAsync()
    {
        int[] running = [.. Enumerable.Range(0, Cluster.Count).Where(Cluster.IsRunning)];
        await Cluster.LosePowerAsync(running);
        foreach (int server in running)
        {
            await StartAsync(server);
        }
    }

    /// <summary>Installs the upgraded state machine, if there is one, and restarts the server if it runs.</summary>
    public Task UpgradeAsync(int server)
    {
        _isUpgrading = Cluster.Setup.CreateUpgraded is not null;
        return _isUpgrading && Cluster.InstallUpgrade(server) && Cluster.IsRunning(server)
            ? RestartAsync(server)
            : Task.CompletedTask;
    }

    /// <summary>Injects a fault into a server, unless it is down.</summary>
    public Task IfRunningAsync(int server, Func<int, Task> fault) =>
        Cluster.IsRunning(server) ? fault(server) : Task.CompletedTask;

    public Task PauseAsync(int server, int milliseconds)
    {
        bool isNewPause = Cluster.IsRunning(server) && _pausedUntil.TryAdd(server, _now + milliseconds);
        if (!isNewPause)
        {
            return Task.CompletedTask;
        }

        Cluster.Note($"s{server} pauses for {milliseconds} ms");
        return Cluster.PauseAsync(server);
    }

    public bool IsPaused(int server) => _pausedUntil.ContainsKey(server);

    public void ResumeAll() => ResumeWhere(static _ => true);

    // Servers that join later are on the other side. Those that share an address are on the same one.
    public void Partition(int[] servers)
    {
        int[] group = [.. servers, .. servers.SelectMany(Cluster.OthersAtAddressOf)];
        foreach (int outside in Enumerable.Range(0, Cluster.Setup.Capacity).Except(group))
        {
            foreach (int inside in group)
            {
                Cluster.Block(inside, outside);
                Cluster.Block(outside, inside);
            }
        }
    }

    public void Block(int from, int to)
    {
        if (from != to)
        {
            Cluster.Block(from, to);
        }
    }

    public void ResetConnections()
    {
        for (int one = 0; one < Cluster.Count; one++)
        {
            for (int other = 0; other < one; other++)
            {
                Cluster.ResetConnections(one, other);
            }
        }
    }

    public void SetLatency(int one, int other, int milliseconds)
    {
        if (one != other)
        {
            Cluster.SetLatency(one, other, milliseconds);
        }
    }

    public async Task JoinAsync()
    {
        if (_left.Count > 0)
        {
            int former = _left.Min;
            _left.Remove(former);
            _mayHaveLeft.Remove(former);
            Readmissions.Begin(former);
            await StartAtAddressAsync(former);
        }
        else if (Cluster.Count < Cluster.Setup.Capacity)
        {
            await AddServerAsync();
        }
    }

    /// <summary>Removes a server without its knowledge, unless it has left, and adds a new one at its address.</summary>
    public async Task ReplaceAsync(int server)
    {
        ServerId id = Cluster.StateOf(server).Id;
        if (id.IsNone || Cluster.Count == Cluster.Setup.Capacity || !Cluster.OthersAtAddressOf(server).All(_left.Contains))
        {
            return;
        }

        if (!_left.Contains(server))
        {
            await CrashAsync(server);
            await WaitUntilAsync(() => Cluster.Leader is not null, ElectionWaitMilliseconds);
            if (Cluster.Leader is int leader)
            {
                RemoveServerRequest removal = new(id.Value, null);
                await RemoveAsync(server, RequestAsync(leader, removal, ResponseTimeoutMilliseconds));
            }
        }

        if (_left.Contains(server))
        {
            Cluster.SetNextAddress(Cluster.AddressOf(server));
            await AddServerAsync();
        }
    }

    public Task LeaveAsync(int server) =>
        RemoveAsync(server, RequestAsync(server, new LeaveRequest(), ResponseTimeoutMilliseconds));

    /// <summary>
    /// Waits for the response to a removal, and stops the server permanently if it is acknowledged. Otherwise the server is meant
    /// to stay, and joins again if the removal takes effect after all.
    /// </summary>
    public async Task RemoveAsync(int server, Task<ServerReply?> response)
    {
        _mayHaveLeft.Add(server);
        Readmissions.End(server);
        if (await response is DoneReply)
        {
            _left.Add(server);
            Cluster.RecordLeave(server);
            await CrashAsync(server);
        }
        else if (!_left.Contains(server))
        {
            Readmissions.Begin(server);
        }
    }

    private async Task AddServerAsync()
    {
        if (_isUpgrading)
        {
            Cluster.InstallUpgrade(Cluster.Count);
        }

        await Cluster.AddServerAsync();
        Clients.Start(Cluster.Count - 1);
    }

    private int LastAdmittedAtAddressOf(int server) =>
        Cluster.OthersAtAddressOf(server).Except(_left).Append(server).OrderBy(LastAdmissionOf).ThenBy(static one => one).Last();

    // Only a committed admission counts: one that was applied, or that a promotion has followed.
    private LogIndex LastAdmissionOf(int server)
    {
        LogIndex last = LogIndex.Zero;
        foreach (NodeState other in Enumerable.Range(0, Cluster.Count).Select(Cluster.StateOf))
        {
            if (Cluster.StateOf(server).EntryIn(other.Configuration) is { } entry
                && (entry.AddedAt <= other.Applied || entry.Suffrage == Suffrage.Voter))
            {
                last = LogIndex.Max(last, entry.AddedAt);
            }
        }

        return last;
    }

    // A server's peer list has the initial servers and all earlier ones. It knows later ones only from its configuration.
    private bool KnowsMember(int server) => Members.Any(member =>
        member <= server || member < Cluster.Setup.Schedule.Servers
        || Cluster.StateOf(server).Configuration.Contains(Cluster.StateOf(member).Id));

    private async Task<ServerReply?> ResponseOfAsync(Action<Action<ServerReply>> send, int milliseconds)
    {
        ServerReply? response = null;
        send(reply => Volatile.Write(ref response, reply));
        await WaitUntilAsync(() => Volatile.Read(ref response) is not null, milliseconds);
        return Volatile.Read(ref response);
    }

    private void ResumeWhere(Func<long, bool> isDue)
    {
        foreach (int server in _pausedUntil.Where(pause => isDue(pause.Value)).Select(static pause => pause.Key).Order())
        {
            _pausedUntil.Remove(server);
            Cluster.Resume(server);
        }
    }
}
