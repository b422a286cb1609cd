namespace RaftSim.Server;

/// <summary>
/// Parses an initial peer: <c>NAME=ADDRESS</c>, or only the address. It accepts any string, because .NET's binder silently drops
/// a list entry that a converter rejects. Validation of the options reports an invalid address.
/// </summary>
internal sealed class InitialPeerConverter : TextConverter<ListedPeer>
{
    /// <inheritdoc/>
    protected override ListedPeer Read(string text) =>
        text.Split('=', 2, StringSplitOptions.TrimEntries) is [string name, string address]
            ? new ListedPeer(name, new ServerAddress(address))
            : new ListedPeer("", new ServerAddress(text));
}
