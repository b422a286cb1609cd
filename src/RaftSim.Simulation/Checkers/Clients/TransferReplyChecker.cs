using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks replies to leadership transfers. A successful reply names the requested server, which is now the leader. A
/// rejection must have a valid cause: the server is unknown, was removed or is a non-voter, no voter is in contact, another
/// server was elected, or three attempts of one election timeout each have failed.
/// </summary>
internal sealed class TransferReplyChecker(PerServer<LastContactTracker> contacts) : IReplyChecker
{
    private const int Attempts = 3;

    // Every address that a server had in any configuration, because one may change during a transfer.
    private readonly Lookup<(ServerId, ServerAddress), bool> _addresses = new();

    /// <inheritdoc/>
    public string Name => "transfer-answers";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <inheritdoc/>
    public void Observe(in ServerObservation observation)
    {
        if ((observation.Changes & RaftChanges.Configuration) != RaftChanges.None)
        {
            RecordAddresses(observation.Now.Configuration);
        }
    }

    /// <inheritdoc/>
    public string? CheckProduced(TrackedCall call, ServerReply reply)
    {
        HasJudged = true;
        TransferLeadershipRequest request = (TransferLeadershipRequest)call.Request;
        RaftStatus now = call.Status;
        RecordAddresses(now.Configuration);
        bool hasTarget = request is not { Id: null, Address: null };
        ConfiguredServer target =
            Array.Find(
                now.Configuration.Servers.ToArray(), one => ReferenceRules.IsIdentifiedBy(one, request.Id, request.Address));
        bool hasConfigChanged = now.ConfigurationIndex != call.Before.ConfigurationIndex;
        bool isValid = reply switch
        {
            TransferLeadershipReply result => IsAccurate(call, result, now) && IsAsRequested(result),
            ErrorReply { Kind: ServerErrorKind.NotFound } => hasTarget && target.Id.IsNone,
            ErrorReply { Reason: ReasonCode.AnotherElected } => !now.Leader.IsNone && now.Term > call.Before.Term
                && (now.Leader != target.Id || hasConfigChanged),
            _ when call.IsExpired || call.Elapsed >= call.Server.Options.ElectionTimeout * Attempts => true,
            _ when hasTarget && target.Id.IsNone => hasConfigChanged,
            _ when hasTarget => target.Suffrage == Suffrage.NonVoter,
            _ => !contacts[call.Server.Number].HasSuccessor(now, call.Server.Options.ElectionTimeout, call.Now),
        };
        return isValid
            ? null
            : $"the target was {request.Id ?? request.Address ?? "any voter"}, it knows {now.Leader} as the leader of term "
                + $"{now.Term}, and has the configuration of index {now.ConfigurationIndex}";

        bool IsAsRequested(TransferLeadershipReply done) => request switch
        {
            { Id: { } id } => done.To == new ServerId(id),
            { Address: { } address } => target.Id == done.To || _addresses.Contains((done.To, new ServerAddress(address))),
            _ => done.To != done.From,
        };
    }

    private bool IsAccurate(TrackedCall call, TransferLeadershipReply result, in RaftStatus now) =>
        result.From == now.Self && result.FromAddress == call.Server.Options.Address && result.To == now.Leader
        && HasKnownAddress(call, result);

    private bool HasKnownAddress(TrackedCall call, TransferLeadershipReply result) =>
        (result.To, result.ToAddress) == (result.From, result.FromAddress) || _addresses.Contains((result.To, result.ToAddress))
        || contacts[call.Server.Number].HasHeardAt(result.To, result.ToAddress);

    private void RecordAddresses(Configuration configuration)
    {
        foreach (ConfiguredServer server in configuration.Servers)
        {
            _addresses.Add((server.Id, server.Address), true);
        }
    }
}
