namespace RaftSim;

/// <summary>
/// The state besides the log that a server must persist across a crash. Term and vote are stored in one frame, because a crash
/// could separate two writes (dissertation §3.4, figure 3.1 "persistent state").
/// </summary>
/// <param name="Term">The latest term the server has seen.</param>
/// <param name="Vote">The server it voted for in that term; none if it has not voted.</param>
public readonly record struct HardState(Term Term, ServerId Vote);
