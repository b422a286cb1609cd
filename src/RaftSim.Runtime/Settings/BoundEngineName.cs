namespace RaftSim.Runtime;

/// <summary>
/// What .NET's configuration binder makes of an engine's name. The binder cannot set an engine, so the name only causes a
/// warning. Without this type, the key would be lost unnoticed.
/// </summary>
internal sealed record BoundEngineName(string Name) : IRaftEngine
{
    public string? WarningFor(string engine) => Name.Length == 0 || Name.Equals(engine, StringComparison.OrdinalIgnoreCase)
        ? null
        : $"Engine \"{Name}\" is ignored, because .NET's binder cannot set it, so this server runs {engine}. For a new cluster, "
            + "pass the section to AddRaftServer(section). An existing cluster must keep its engine: remove the key";

    public IReadOnlyList<string> Problems(RaftServerOptions options) => [];

    public IOpenEngine Open(EngineServices services) => throw new NotSupportedException($"\"{Name}\" is only a name");

    internal sealed class Converter : TextConverter<IRaftEngine>
    {
        protected override IRaftEngine Read(string text) => new BoundEngineName(text);
    }
}
