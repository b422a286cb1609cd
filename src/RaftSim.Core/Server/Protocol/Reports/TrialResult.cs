namespace RaftSim.Server;

/// <summary>A completed trial connection: a new connection that is closed after its handshake.</summary>
/// <param name="Peer">The server to which it was made.</param>
/// <param name="Age">How long before the report it began. Servers share no clock.</param>
/// <param name="Failure">Why it has failed; empty if it has succeeded.</param>
internal sealed record TrialResult(ServerId Peer, Duration Age, string Failure)
{
    /// <summary>What an operator can do about a failure.</summary>
    public const string Remedy = "if a CA or a secret has changed, let every server accept both the old and the new one; "
        + "otherwise check the certificates, the address and the firewall";

    /// <summary>Whether it could succeed only if that very server responded.</summary>
    public bool ChecksIdentity { get; init; }

    public bool HasFailed => Failure.Length > 0;

    /// <summary>Describes the failure, given the names of the connecting and the accepting server.</summary>
    public string DescribeFailure(string from, string to) => $"{from} cannot open a new connection to {to}: {Failure}";
}
