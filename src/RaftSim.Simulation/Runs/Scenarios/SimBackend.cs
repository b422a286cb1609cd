using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Scenarios;

/// <summary>
/// The simulated cluster that a scenario runs against: the state its lines can observe and the actions they can take. There
/// are two implementations, RaftSim's own servers (<see cref="WorldBackend"/>) and a model of Nomad's. Servers are numbered
/// from 0.
/// </summary>
internal abstract class SimBackend
{
    /// <summary>Creates a backend for one run of a scenario.</summary>
    protected SimBackend(SimScenario scenario)
    {
        Scenario = scenario;
        Script = new Script(this);
    }

    /// <summary>The scenario, with the seed of this run.</summary>
    public SimScenario Scenario { get; }

    /// <summary>Executes the lines of the scenario.</summary>
    public Script Script { get; }

    /// <summary>Records the report of the run. Default: none. Recording does not affect the run.</summary>
    public IScenarioRecorder? Recorder { get; set; }

    /// <summary>The time since the servers first started.</summary>
    public abstract Duration Now { get; }

    /// <summary>The time on the scenario's clock.</summary>
    public Duration SinceStart => Now - Script.StartedAt;

    /// <summary>The number of servers, including those that are added later.</summary>
    public abstract int ServerCount { get; }

    /// <summary>The current leader; null for none.</summary>
    public abstract int? Leader { get; }

    /// <summary>The leader's latest configuration; null without a leader.</summary>
    public abstract Configuration? RaftConfig { get; }

    /// <summary>Whether <see cref="RaftConfig"/> is committed.</summary>
    public abstract bool IsConfigCommitted { get; }

    /// <summary>The health that the leader reports; null without a leader, and before its first check.</summary>
    public abstract AutopilotState? Health { get; }

    /// <summary>The interval between health checks.</summary>
    public abstract Duration HealthInterval { get; }

    /// <summary>The minimum election timeout.</summary>
    public abstract Duration ElectionTimeout { get; }

    /// <summary>The configuration that the servers have stored when the clock starts, for a start without a leader.</summary>
    public abstract Configuration StoredConfig { get; }

    /// <summary>The highest index that any server has committed.</summary>
    public abstract LogIndex Committed { get; }

    /// <summary>Returns the name of a server in the scenario.</summary>
    public string NameOf(int server) => Scenario.Cluster.NameOf(server);

    /// <inheritdoc cref="NameOf(int)"/>
    public string NameOf(ServerId id) => NumberOf(id) is int server ? NameOf(server) : id.ToString();

    /// <summary>Returns the number of the server with an id; null for an unknown id.</summary>
    public int? NumberOf(ServerId id)
    {
        for (int server = 0; server < ServerCount; server++)
        {
            if (IdOf(server) == id)
            {
                return server;
            }
        }

        return null;
    }

    /// <summary>Adds a scripted action to the report as one event, suppressing its individual steps.</summary>
    public void ReportAction(string template, params ReadOnlySpan<int> servers) => Recorder?.RecordAction(template, servers);

    /// <summary>Returns the id that a server has now.</summary>
    public abstract ServerId IdOf(int server);

    /// <summary>Returns the address that a server has now.</summary>
    public abstract ServerAddress AddressOf(int server);

    /// <summary>Names a server in an operator's request. The address is enough until a server moves.</summary>
    public virtual (string? Id, string? Address) Identify(int server) => (null, AddressOf(server).Value);

    /// <summary>Returns whether a server's process runs.</summary>
    public abstract bool IsUp(int server);

    /// <summary>Returns whether a server exists, up or down. One that is added later does not yet.</summary>
    public abstract bool IsPresent(int server);

    /// <summary>Returns whether a server's process is paused.</summary>
    public abstract bool IsPaused(int server);

    /// <summary>Returns whether the network delivers messages from one server to another, whatever their processes do.</summary>
    public abstract bool Reaches(int from, int to);

    /// <summary>Returns whether the cluster's member list shows a server as failed.</summary>
    public abstract bool IsListedAsFailed(int server);

    /// <summary>Returns whether the member list shows, more specifically, that a server has left.</summary>
    public virtual bool IsListedAsLeft(int server) => false;

    /// <summary>Returns whether a server has lost the disk that its configuration entry refers to.</summary>
    public abstract bool IsWiped(int server, in ConfiguredServer entry);

    /// <summary>Returns the current fault of a server's disk.</summary>
    public virtual ServerFault DiskFaultOf(int server) => ServerFault.None;

    /// <summary>Called at the time of the cluster state that the scenario describes, before any event at that time.</summary>
    public virtual void EnterDescribedState()
    {
    }

    /// <summary>Continues the run past the end of the scenario.</summary>
    public abstract void RunFor(Duration span);

    /// <summary>Schedules an action.</summary>
    public abstract void Schedule(Duration span, Action action);

    /// <summary>Logs a cluster event.</summary>
    public abstract void Log(WorldEvent raised);

    /// <inheritdoc cref="SimWorld.Crash(int, SimDiskCrash)"/>
    public abstract void Crash(int server, SimDiskCrash loss);

    /// <inheritdoc cref="SimWorld.Kill"/>
    public abstract void Kill(int server);

    /// <summary>Sends SIGTERM to a server. Does nothing if it is down.</summary>
    public abstract void Shutdown(int server);

    /// <inheritdoc cref="SimWorld.Restart"/>
    public abstract void Restart(int server);

    /// <summary>Stops a server as <see cref="Shutdown"/> does, and starts it with another version after a time.</summary>
    public abstract void Upgrade(int server, string version, Duration down);

    /// <inheritdoc cref="SimWorld.Wipe(int)"/>
    public abstract void Wipe(int server);

    /// <inheritdoc cref="SimWorld.Pause(int, Duration)"/>
    public abstract void Pause(int server, Duration span);

    /// <summary>Starts a new server, which sends join requests to the running members.</summary>
    public abstract void Add(int server);

    /// <inheritdoc cref="SimWorld.Isolate"/>
    public abstract void Isolate(int server);

    /// <inheritdoc cref="SimWorld.Partition"/>
    public abstract void Partition(int[] side);

    /// <inheritdoc cref="SimWorld.Block"/>
    public abstract void Block(int from, int to);

    /// <inheritdoc cref="SimWorld.CutLink(int, int)"/>
    public abstract void CutLink(int one, int other);

    /// <inheritdoc cref="SimWorld.MendLink"/>
    public abstract void HealLink(int one, int other);

    /// <summary>Adds latency to every message between two servers, in both directions. Zero removes it.</summary>
    public abstract void Delay(int one, int other, Duration oneWay);

    /// <inheritdoc cref="SimWorld.Heal"/>
    public abstract void Heal();

    /// <summary>Marks a dead server as left in gossip, so that no leader admits it again. Only Nomad needs that.</summary>
    public virtual void ForceLeave(int server) { }

    /// <summary>Sends an operator's request to a server that is up.</summary>
    public abstract void Request(int server, ServerRequest request);
}
