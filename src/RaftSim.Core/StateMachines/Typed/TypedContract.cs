namespace RaftSim.Server;

/// <summary>
/// The JSON of a typed state machine, by which two versions can be compared. All are <see langword="null"/> with a custom
/// serializer, and the state also if an overridden Load may migrate it.
/// </summary>
internal sealed record TypedContract(
    TypeShape? State, TypeShape? Command, TypeShape? CommandResult, TypeShape? Query, TypeShape? QueryResult);
