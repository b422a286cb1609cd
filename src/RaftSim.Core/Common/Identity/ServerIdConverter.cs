namespace RaftSim;

/// <summary>Converts any string to a <see cref="ServerId"/>, without validation.</summary>
internal sealed class ServerIdConverter : TextConverter<ServerId>
{
    /// <inheritdoc/>
    protected override ServerId Read(string text) => new(text);
}
