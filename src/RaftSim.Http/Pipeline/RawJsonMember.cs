using System.Text;

namespace RaftSim.Http;

/// <summary>A member of a JSON object, or an element of an array.</summary>
/// <param name="EscapedName">The name as it was written, without quotes; empty in an array.</param>
/// <param name="Value">The value.</param>
internal readonly record struct RawJsonMember(ReadOnlyMemory<byte> EscapedName, RawJson Value)
{
    /// <summary>The name, unescaped.</summary>
    public string Name => RawJson.Unescape(EscapedName.Span);

    /// <summary>Whether the member has this name, ignoring case. Allocation-free for most names.</summary>
    public bool NameEquals(string name)
    {
        ReadOnlySpan<byte> escaped = EscapedName.Span;
        if (Ascii.IsValid(escaped) && !escaped.Contains((byte)'\\'))
        {
            return Ascii.EqualsIgnoreCase(escaped, name);
        }

        int escapedLengthMax = name.Length * "\\u0000".Length;
        return escaped.Length <= escapedLengthMax && Name.Equals(name, StringComparison.OrdinalIgnoreCase);
    }
}
