namespace RaftSim.Simulation;

/// <summary>The independent random streams, one per purpose, so that drawing from one never shifts another.</summary>
internal enum Concern : byte
{
    Server = 1,
    Network = 2,
    Disk = 3,
    Clock = 4,
    Workload = 5,
    Fault = 6,
    Apply = 7,
    Pace = 8,
    Swarm = 9,
    Shrinking = 10,
    Shape = 11,
    Handover = 12,
    Join = 13,
    Scenario = 14,
    Refusal = 15,
    Nomad = 16,
    Host = 30,
    Crowd = 31,
    MachineUpgrade = 50,
    StateFolder = 51,
    CalmAnswers = 60,
    OldRelease = 70,
    Damage = 90,
    Services = 95,
}
