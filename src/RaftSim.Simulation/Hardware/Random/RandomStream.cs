namespace RaftSim.Simulation;

/// <summary>The independent random streams, one per purpose, so that drawing from one never shifts another.</summary>
internal enum RandomStream : byte
{
    Server = 1,
    Network = 2,
    Disk = 3,
    Clock = 4,
    Workload = 5,
    Fault = 6,
    Apply = 7,
    StepTime = 8,
    Swarm = 9,
    Shrinking = 10,
    ClusterShape = 11,
    BlueGreenUpgrade = 12,
    Join = 13,
    Scenario = 14,
    ConnectionRefusal = 15,
    Nomad = 16,
    Process = 17,
    ServiceProcess = 18,
    ClientProcess = 19,
    Host = 30,
    RequestBurst = 31,
    MachineUpgrade = 50,
    StateDirectory = 51,
    FaultFreeResponses = 60,
    Corruption = 90,
    Services = 95,
}
