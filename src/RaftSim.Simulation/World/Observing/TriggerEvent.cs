namespace RaftSim.Simulation;

/// <summary>
/// The events that an event-triggered fault can wait for. The first eleven keep their numbers, so that they are drawn as they
/// always were.
/// </summary>
internal enum TriggerEvent
{
    Elected = 0,
    Voted = 1,
    NewConfiguration = 2,
    ChangesMembers = 3,
    TruncatesLog = 4,
    NewSnapshot = 5,
    Transfers = 6,
    FirstCommit = 7,
    Appends = 8,

    // Elections matter most, so they are drawn three times as often.
    Elected2 = 9,
    Elected3 = 10,

    // Each of these couples two faults, or a change and a fault.
    Promoted = 11,
    AddedAgain = 12,
    RestartedUnsynced = 13,
    LateResponses = 14,
}
