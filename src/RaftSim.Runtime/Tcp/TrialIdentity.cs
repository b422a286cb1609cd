namespace RaftSim.Runtime;

/// <summary>What tells a member from every other server in a trial connection. A clone differs only in its address.</summary>
/// <param name="Disk">The id of its data directory.</param>
/// <param name="Address">The address that it advertises.</param>
internal sealed record TrialIdentity(DiskId Disk, ServerAddress Address)
{
    /// <summary>Returns its two tokens for the handshake.</summary>
    public string ToTokens() => $"{Disk} {Uri.EscapeDataString(Address.ToString())}";

    /// <summary>Returns why the tokens of a response are not this identity; <see langword="null"/> if they are.</summary>
    public string? FindMismatch(string diskToken, string addressToken)
    {
        ServerAddress advertised = new(Uri.UnescapeDataString(addressToken));
        if (!advertised.IsSameAs(Address))
        {
            return $"it leads to the server that advertises {advertised}; each server's Address must lead to itself";
        }

        return string.Equals(diskToken, Disk.ToString(), StringComparison.Ordinal)
            ? null
            : "it leads to another server that advertises the same address, but has another data directory";
    }
}
