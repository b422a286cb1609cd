using RaftSim.Autopilot;

namespace RaftSim.Tests.Autopilot;

/// <summary>
/// A small cluster in virtual time around one driver. s1 leads, and every server answers unless a test changes that.
/// </summary>
internal sealed class DriverRig
{
    public static readonly Duration StateInterval = Duration.Seconds(2);
    public static readonly Duration ReconcileInterval = Duration.Seconds(10);
    private static readonly WallTime Origin = new(1_700_000_000_000_000_000);

    public DriverRig(params Peer[] peers)
    {
        foreach (Peer peer in peers)
        {
            Peers.Add(peer.Id, peer);
        }

        Driver = new(StateInterval, ReconcileInterval, Promoter);
    }

    public SortedDictionary<ServerId, Peer> Peers { get; } = [];

    public CountingPromoter Promoter { get; } = new();

    public AutopilotDriver Driver { get; }

    public AutopilotConfig? Config { get; set; } = AutopilotConfig.Default;

    public bool ReconciliationEnabled { get; set; } = true;

    public LogIndex LastIndex { get; set; } = new(1_000);

    public LogIndex Commit { get; set; }

    public MonoTime Now { get; private set; } = new(5_000_000_000);

    public WallTime Wall => Origin + new Duration(Now.Nanos);

    /// <summary>Every stats request: its time, its round, and the server that was asked.</summary>
    public List<(MonoTime At, ulong Round, ServerId Server)> Asked { get; } = [];

    /// <summary>Every action issued.</summary>
    public List<AutopilotAction> Actions { get; } = [];

    /// <summary>The times at which the driver had a new state.</summary>
    public List<MonoTime> States { get; } = [];

    public List<string> Events { get; } = [];

    /// <summary>The machine-readable codes of <see cref="Events"/>.</summary>
    public List<EventCode> Codes { get; } = [];

    /// <summary>Every reply that reached the driver.</summary>
    public List<(ServerId Server, ulong Round)> Replied { get; } = [];

    /// <summary>Called with each output of the driver before the bench carries it out.</summary>
    public Action<AutopilotReady> OnIssue { get; set; } = static _ => { };

    /// <summary>Whether the bench carries out and reports actions immediately. Otherwise the test does.</summary>
    public bool CarriesOut { get; set; } = true;

    public AutopilotInputs View => new()
    {
        Now = Wall,
        FirstStateTime = WallTime.None,
        Config = Config,
        RaftServers = [.. Peers.Values.Where(peer => peer.Suffrage is not null)
            .Select(peer => new RaftServer(peer.Id, new($"{peer.Id}:1"), peer.Suffrage!.Value))],
        KnownServers = [.. Peers.Values.Where(peer => peer.Status is not null)
            .Select(peer => new AutopilotServer
            {
                Id = peer.Id,
                Name = peer.Id.ToString(),
                NodeStatus = peer.Status!.Value,
                Version = peer.Version,
                Meta = peer.Tags,
            })],
        Leader = new("s1"),
        IsLeader = true,
        LastIndex = LastIndex,
        LastTerm = new(3),
        Commit = Commit,
        StallTimeout = Duration.Seconds(15),
        ReconciliationEnabled = ReconciliationEnabled,
    };

    public Peer this[string id] => Peers[new(id)];

    public DriverRig Started()
    {
        Driver.Start(Now);
        Run(Duration.Zero);
        return this;
    }

    /// <summary>
    /// Lets time pass as the caller of a driver does: waits for each deadline, ticks, and carries out the output.
    /// </summary>
    public void Run(Duration span)
    {
        MonoTime end = Now + span;
        while (true)
        {
            if (Driver.NextDeadline > Now)
            {
                if (Driver.NextDeadline > end)
                {
                    Now = end;
                    return;
                }

                Now = Driver.NextDeadline;
            }

            TickAndTake();
        }
    }

    public void TickAndTake()
    {
        Driver.Tick(View, Now);
        Take();
    }

    /// <summary>Lets time pass without a tick, like a paused process.</summary>
    public void Sleep(Duration span) => Now += span;

    public void Take()
    {
        while (Driver.TryTakeReady(out AutopilotReady ready))
        {
            OnIssue(ready);
            Events.AddRange(ready.Events.Select(one => one.Text));
            Codes.AddRange(ready.Events.Select(one => one.Code));
            if (ready.StateUpdated)
            {
                States.Add(Now);
            }

            foreach (ServerId server in ready.StatsFrom)
            {
                Asked.Add((Now, ready.StatsRound, server));
                if (Peers.TryGetValue(server, out Peer? peer) && peer.Answers)
                {
                    Reply(server, ready.StatsRound);
                }
            }

            if (ready.Action is { } action)
            {
                Actions.Add(action);
                if (CarriesOut)
                {
                    CarryOut(action);
                }
            }
        }
    }

    public void Reply(ServerId server, ulong round)
    {
        ServerStats stats = Peers[server].Stats ?? new(Duration.Milliseconds(10), new(3), LastIndex);
        Replied.Add((server, round));
        Driver.StatsReceived(server, round, in stats, Now);
    }

    /// <summary>Applies the action to the cluster and reports it as done.</summary>
    public void CarryOut(AutopilotAction action)
    {
        Peer peer = Peers[action.Server];
        peer.Suffrage = action.Kind switch
        {
            AutopilotActionKind.Promote => RaftSuffrage.Voter,
            AutopilotActionKind.Demote => RaftSuffrage.NonVoter,
            AutopilotActionKind.TransferLeadership => peer.Suffrage,
            _ => null,
        };
        Driver.ActionCompleted(action.Id, true, "", Now);
    }

    /// <summary>A server of the cluster as Raft, membership and its own stats describe it.</summary>
    internal sealed class Peer(string id)
    {
        public ServerId Id { get; } = new(id);

        /// <summary>Its suffrage in the Raft configuration; null when it is not in there.</summary>
        public RaftSuffrage? Suffrage { get; set; } = RaftSuffrage.Voter;

        /// <summary>Its status in membership; null when membership does not know it.</summary>
        public NodeStatus? Status { get; set; } = NodeStatus.Alive;

        public bool Answers { get; set; } = true;

        public string Version { get; set; } = "1.0.0";

        public SortedDictionary<string, string> Tags { get; } = new(StringComparer.Ordinal);

        /// <summary>The stats that it reports; null for a server in contact and up to date.</summary>
        public ServerStats? Stats { get; set; }
    }

    /// <summary>The stable policy, unless a test sets another. Counts the calls that examine the whole cluster.</summary>
    internal sealed class CountingPromoter : IPromoter
    {
        public FixedPromoter? Fixed { get; set; }

        public IPromoter Standard { get; set; } = new StablePromoter();

        public int PolicyCalls { get; private set; }

        private IPromoter Current => Fixed ?? Standard;

        public PromoterChanges Decide(AutopilotInputs inputs, AutopilotState state)
        {
            PolicyCalls++;
            return Current.Decide(inputs, state);
        }

        public NodeType Classify(AutopilotInputs inputs, AutopilotServerState server) => Current.Classify(inputs, server);

        public AutopilotState Extend(AutopilotInputs inputs, AutopilotState state)
        {
            PolicyCalls++;
            return Current.Extend(inputs, state);
        }

        public DeadServers FilterRemovals(AutopilotInputs inputs, AutopilotState? state, DeadServers dead)
        {
            PolicyCalls++;
            return Current.FilterRemovals(inputs, state, dead);
        }
    }
}
