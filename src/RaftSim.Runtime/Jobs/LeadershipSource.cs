using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>What a <see cref="LeaderJobRunner"/> needs of a real or a simulated server.</summary>
/// <param name="Server">Takes the requests of a job.</param>
/// <param name="RequestSession">Asks for a leadership session. A server that has stopped ignores that.</param>
/// <param name="Clock">The server's clock.</param>
/// <param name="Time">The source of that clock.</param>
internal sealed record LeadershipSource(
    IOperator Server, Action<ILeadershipSessionHolder> RequestSession, Func<MonoTime> Clock, TimeProvider Time);
