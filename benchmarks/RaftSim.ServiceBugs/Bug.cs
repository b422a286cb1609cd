namespace RaftSim.ServiceBugs;

/// <summary>The bugs that the example service can have, one at a time.</summary>
internal enum Bug
{
    None,
    GuidInApply,
    RandomInApply,
    StaticState,
    SnapshotOmitsField,
    SnapshotSharesState,
    LoadKeepsOldState,
    RestoreClearsEarly,
    ThrowsInRareState,
    DictionaryOrder,
    QueryMutates,
    WallClock,
    CultureParsing,
    VersionSkew,
    JobWithoutFencing,
    JobActsOnEarlierRead,
    JobIgnoresCancellation,
    WrongResult,
    CheckThenAct,
    StaleRead,
    BlindRetry,
    RetryAfterTimeout,
    RetryAfterCheck,
    UnknownAsFailure,
}
