using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks replies to leadership transfers. A successful reply names the requested server, which is now the leader. A
/// rejection must have a valid cause: the server is unknown, was removed or is a non-voter, no voter is in contact, another
/// server was elected, or three attempts of one election timeout each have failed.
/// </summary>
internal sealed class TransferAnswers(PerServer<Voices> voices) : IJudge
{
    private const int Attempts = 3;

    // Every address that a server had in any configuration, because one may change during a transfer.
    private readonly Lookup<(ServerId, ServerAddress), bool> _places = new();

    /// <inheritdoc/>
    public string Name => "transfer-answers";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if ((observation.Changes & RaftChanges.Configuration) != RaftChanges.None)
        {
            Note(observation.Now.Configuration);
        }
    }

    /// <inheritdoc/>
    public string? Decided(TakenRequest taken, ServerReply reply)
    {
        HasJudged = true;
        TransferLeadershipRequest request = (TransferLeadershipRequest)taken.Request;
        RaftStatus now = taken.Status;
        Note(now.Configuration);
        bool isNamed = request is not { Id: null, Address: null };
        ConfiguredServer named =
            Array.Find(now.Configuration.Servers.ToArray(), one => Rulebook.IsNamed(one, request.Id, request.Address));
        bool isTrue = reply switch
        {
            TransferLeadershipReply moved => IsTrue(taken, moved, now) && request switch
            {
                { Id: { } id } => moved.To == new ServerId(id),
                { Address: { } address } => named.Id == moved.To || _places.Contains((moved.To, new ServerAddress(address))),
                _ => moved.To != moved.From,
            },
            ErrorReply { Kind: ServerErrorKind.NotFound } => isNamed && named.Id.IsNone,
            ErrorReply { Reason: ReasonCode.AnotherElected } => !now.Leader.IsNone && now.Term > taken.Before.Term
                && (now.Leader != named.Id || now.ConfigurationIndex != taken.Before.ConfigurationIndex),
            _ when taken.IsLate || taken.Waited >= taken.Server.Options.ElectionTimeout * Attempts => true,
            _ when isNamed => named.Id.IsNone
                ? now.ConfigurationIndex != taken.Before.ConfigurationIndex
                : named.Suffrage == Suffrage.NonVoter,
            _ => !voices[taken.Server.Number].HasSuccessor(now, taken.Server.Options.ElectionTimeout, taken.Now),
        };
        return isTrue
            ? null
            : $"the target was {request.Id ?? request.Address ?? "any voter"}, it knows {now.Leader} as the leader of term "
                + $"{now.Term}, and has the configuration of index {now.ConfigurationIndex}";
    }

    private bool IsTrue(TakenRequest taken, TransferLeadershipReply moved, in RaftStatus now) =>
        (moved.From, moved.FromAddress, moved.To) == (now.Self, taken.Server.Options.Address, now.Leader)
        && ((moved.To, moved.ToAddress) == (moved.From, moved.FromAddress)
            || _places.Contains((moved.To, moved.ToAddress)) || voices[taken.Server.Number].IsHeardAt(moved.To, moved.ToAddress));

    private void Note(Configuration configuration)
    {
        foreach (ConfiguredServer server in configuration.Servers)
        {
            _places.Add((server.Id, server.Address), true);
        }
    }
}
