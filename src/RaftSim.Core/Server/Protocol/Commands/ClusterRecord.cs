namespace RaftSim.Server;

/// <summary>
/// A named value that the cluster replicates for its own use, beside the user's state machine, such as an ACL token of the
/// operator API.
/// </summary>
/// <param name="Name">Its name.</param>
/// <param name="Value">Its value.</param>
/// <param name="CreateIndex">The index of the entry that first wrote it.</param>
/// <param name="ModifyIndex">The index of the entry that last wrote it.</param>
internal sealed record ClusterRecord(
    string Name, ReadOnlyMemory<byte> Value, LogIndex CreateIndex, LogIndex ModifyIndex)
{
    /// <summary>
    /// The name of the record that exists once the bootstrap token has been created. Its creator can manage the cluster.
    /// </summary>
    public const string FirstToken = "acl/bootstrap";

    /// <summary>What precedes the accessor in the name of a token's record.</summary>
    public const string TokenPrefix = "acl/token/";

    /// <summary>Whether the record is a token.</summary>
    public bool IsToken => Name.StartsWith(TokenPrefix, StringComparison.Ordinal);

    /// <summary>The accessor, if the record is a token; otherwise empty.</summary>
    public string Accessor => IsToken ? Name[TokenPrefix.Length..] : "";

    /// <summary>Whether the record is the token with an accessor.</summary>
    public bool IsTokenOf(string accessor) => IsToken && Name.AsSpan(TokenPrefix.Length).SequenceEqual(accessor);
}

/// <summary>Writes or deletes one record.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Value">The new value; <see langword="null"/> deletes the record.</param>
internal sealed record RecordWrite(string Name, ReadOnlyMemory<byte>? Value)
{
    /// <summary>
    /// The <see cref="ClusterRecord.ModifyIndex"/> that the record must have for this write; 0 if it must not exist.
    /// <see langword="null"/> for any.
    /// </summary>
    public ulong? Cas { get; init; }
}
