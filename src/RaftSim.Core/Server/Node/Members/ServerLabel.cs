namespace RaftSim.Server;

/// <summary>The identifiers by which an operator can refer to a server.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Node">Its member name, <c>name.region</c>; empty or <c>(unknown)</c> if that is not known.</param>
/// <param name="Address">Its Raft address.</param>
/// <param name="Region">Its region; empty if it is only known from the last part of the member name.</param>
internal sealed record ServerLabel(string Id, string Node, string Address, string Region = "")
{
    /// <summary>Its name without the region; empty if it is not known.</summary>
    public string Name => Node.LastIndexOf($".{Region}", StringComparison.Ordinal) switch
    {
        > 0 and int dot => Node[..dot],
        _ => Node is MemberView.Unknown ? "" : Node,
    };

    /// <summary>Whether a string is its name, with or without the region.</summary>
    public bool HasName(string text) =>
        Name.Length > 0 && (text.Equals(Name, StringComparison.Ordinal) || text.Equals(Node, StringComparison.Ordinal));

    /// <summary>Whether a string is its address, after normalization.</summary>
    public bool HasAddress(string text) => Address.Length > 0 && new ServerAddress(Address).IsSameAs(new ServerAddress(text));
}
