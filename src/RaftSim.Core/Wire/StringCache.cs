using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace RaftSim.Wire;

/// <summary>
/// Caches the few ids and addresses that recur in every message, to avoid allocating new strings. It is a 4-way set-associative
/// LRU cache with 64 sets. Only ASCII strings of at most 64 bytes are cached.
/// </summary>
internal sealed class StringCache
{
    private const int Sets = 64;
    private const int Ways = 4;
    private const int StringBytesMax = 64;

    private readonly string?[] _strings = new string?[Sets * Ways];

    public bool TryFind(ReadOnlySpan<byte> utf8, [NotNullWhen(true)] out string? value)
    {
        value = null;
        if (utf8.Length > StringBytesMax)
        {
            return false;
        }

        Span<string?> set = SetOf(utf8);
        for (int way = 0; way < Ways && set[way] is not null; way++)
        {
            if (Ascii.Equals(utf8, set[way]))
            {
                value = set[way]!;
                if (way > 0)
                {
                    MoveToFront(set, way, value);
                }

                return true;
            }
        }

        return false;
    }

    public void Add(ReadOnlySpan<byte> utf8, string value)
    {
        if (utf8.Length <= StringBytesMax && Ascii.IsValid(utf8))
        {
            MoveToFront(SetOf(utf8), Ways - 1, value);
        }
    }

    private static void MoveToFront(Span<string?> set, int from, string value)
    {
        for (int way = from; way > 0; way--)
        {
            set[way] = set[way - 1];
        }

        set[0] = value;
    }

    private Span<string?> SetOf(ReadOnlySpan<byte> utf8) =>
        _strings.AsSpan((int)(Crc32C.Compute(utf8) % Sets) * Ways, Ways);
}
