namespace RaftSim;

/// <summary>Converts any string to a <see cref="ServerAddress"/>, without validation.</summary>
internal sealed class ServerAddressConverter : TextConverter<ServerAddress>
{
    /// <inheritdoc/>
    protected override ServerAddress Read(string text) => new(text);
}
