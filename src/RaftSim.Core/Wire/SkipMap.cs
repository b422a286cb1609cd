using RaftSim.Server;

namespace RaftSim.Wire;

/// <summary>Parses command skips, which are sent and stored as strings.</summary>
internal static class SkipMap
{
    public static Skip Parse(string text) => Skip.Parse(text) ?? throw new WireFormatException("a skip is invalid");

    public static Skip[] ParseList(string text) =>
        text.Length == 0 ? [] : Skip.Split(text) ?? throw new WireFormatException("a list of skips is invalid");
}
