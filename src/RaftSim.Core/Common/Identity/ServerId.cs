using System.ComponentModel;
using System.Runtime.InteropServices;

namespace RaftSim;

/// <summary>
/// The identity of a server: normally a lower-case UUID generated at its first start, or any non-empty string that an operator
/// sets instead. Compared and ordered by its bytes. <c>default</c> means "no server".
/// </summary>
/// <param name="Value">The id string; <see langword="null"/> only in <c>default</c>.</param>
[TypeConverter(typeof(ServerIdConverter))]
public readonly record struct ServerId(string Value) : IComparable<ServerId>, IComparable
{
    /// <summary>Whether the id means "no server".</summary>
    public bool IsNone => string.IsNullOrEmpty(Value);

    /// <summary>Compares the ids by their UTF-8 bytes, which gives the order of their code points; a total order.</summary>
    public int CompareTo(ServerId other)
    {
        if (ReferenceEquals(Value, other.Value))
        {
            return 0;
        }

        string left = Value ?? "";
        string right = other.Value ?? "";
        int common = left.AsSpan().CommonPrefixLength(right);
        return common == left.Length || common == right.Length
            ? left.Length - right.Length
            : Rank(left[common]) - Rank(right[common]);

        // Surrogates must rank above all other characters: they encode code points beyond 16 bits, but their values are
        // smaller than those of some single characters.
        static int Rank(char one) => char.IsSurrogate(one) ? one + char.MaxValue : one;
    }

    int IComparable.CompareTo(object? obj) => BoxedComparison.Compare(this, obj);

    /// <summary>Whether the ids are equal byte for byte. An empty string equals <c>default</c>: both mean "no server".</summary>
    public bool Equals(ServerId other) => ReferenceEquals(Value, other.Value) || IsSame(Value ?? "", other.Value ?? "");

    /// <summary>The hash may differ between releases: use it for lookups only, never for ordering.</summary>
    public override int GetHashCode() => unchecked((int)Crc32C.Compute(MemoryMarshal.AsBytes((Value ?? "").AsSpan())));

    // Compares the last character first, because different ids, whether names or random, nearly always differ at the end.
    private static bool IsSame(string left, string right) => left.Length == right.Length
        && (left.Length == 0 || (left[^1] == right[^1] && string.Equals(left, right, StringComparison.Ordinal)));

    /// <summary>Returns the id as text; empty if there is none.</summary>
    public override string ToString() => Value ?? "";
}
