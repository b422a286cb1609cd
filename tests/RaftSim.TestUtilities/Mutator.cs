using System.Text;
using System.Text.Json;

namespace RaftSim.TestUtilities;

/// <summary>Generates an infinite sequence of mutations of valid inputs. The seed determines them.</summary>
internal sealed class Mutator(ulong seed)
{
    // One input in some hundred repeats a short piece up to this length, which finds deep nesting and quadratic work.
    private const int RepeatedMax = 40_000;

    // Boundary values for length fields: as fixed-width integers in both byte orders, as varints, and as the octal numbers of
    // tar.
    private static readonly byte[][] ByteTokens =
    [
        .. "00 01 7F 80 FF 00000000 FFFFFFFF FFFFFF7F 7FFFFFFF 00000080 FFFF3F00 00001000 FFFFFFFFFFFFFF7F FFFFFFFFFFFFFFFF"
            .Split(' ').Select(Convert.FromHexString),
        .. "FFFF3F FFFFFFFF07 FFFFFFFF0F 8080808008 FFFFFFFFFFFFFFFF7F FFFFFFFFFFFFFFFFFF01"
            .Split(' ').Select(Convert.FromHexString),
        Encoding.ASCII.GetBytes("17777777777"),
    ];

    private static readonly char[][] TextTokens =
    [
        .. "{ } [ ] ( ) \" ' \\ , : = . .. - + # // /* */ * % %00 ${ << @ / _ {} [] \"\" null true \\u \\ud800 \\u001b \\n"
            .Split(' ').Select(static token => token.ToCharArray()),
        .. "0 -1 0.5 1e9 1e999 NaN 65536 2147483647 2147483648 9223372036854775807 18446744073709551616 0s -1s 2562047h"
            .Split(' ').Select(static token => token.ToCharArray()),
        .. " \t\n\r\0\u001b\u0085\u00a0\u00e9\u0663\u2028\ufeff\ud800".Select(static c => new[] { c }),
    ];

    private static readonly string[] JsonTokens =
        ["null", "[null]", "{\"a\":null}", "[]", "{}", "\"\"", "\"\\ud800\"", "-1", "0", "2147483647", "9223372036854775807"];

    private readonly Prng _random = new(seed);

    /// <summary>Returns variants of bytes.</summary>
    public IEnumerable<byte[]> Bytes(IReadOnlyList<byte[]> samples) =>
        Variants(samples, ByteTokens, () => (byte)Below(256), static _ => false);

    /// <summary>Returns variants of strings.</summary>
    public IEnumerable<string> Texts(IReadOnlyList<string> samples)
    {
        char[][] texts = [.. samples.Select(static sample => sample.ToCharArray())];
        return Variants(texts, TextTokens, () => (char)(' ' + Below(95)), char.IsLetterOrDigit)
            .Select(static text => new string(text));
    }

    /// <summary>Returns a JSON text with each of its values replaced by each of some others. The syntax stays intact.</summary>
    public static IEnumerable<string> JsonValues(string sample)
    {
        byte[] json = Encoding.UTF8.GetBytes(sample);
        List<Range> values = [];
        Utf8JsonReader reader = new(json, new JsonReaderOptions { CommentHandling = JsonCommentHandling.Skip });
        while (reader.Read())
        {
            if (reader.TokenType is not (JsonTokenType.PropertyName or JsonTokenType.EndObject or JsonTokenType.EndArray))
            {
                Utf8JsonReader end = reader;
                end.Skip();
                values.Add((int)reader.TokenStartIndex..(int)end.BytesConsumed);
            }
        }

        return from value in values
               from other in JsonTokens
               select Encoding.UTF8.GetString(json[..value.Start]) + other + Encoding.UTF8.GetString(json[value.End..]);
    }

    private IEnumerable<T[]> Variants<T>(IReadOnlyList<T[]> samples, T[][] tokens, Func<T> any, Func<T, bool> isInWord)
    {
        while (true)
        {
            T[] input = Pick(samples);
            for (int steps = 1 + Below(1 + Below(4)); steps > 0; steps--)
            {
                (int from, int to) = PickRange(input, isInWord);
                T[] other = Pick(samples);
                (int otherFrom, int otherTo) = PickRange(other, isInWord);
                T[] token = Below(2) == 0 ? Pick(tokens) : other[otherFrom..otherTo];
                input = Below(200) switch
                {
                    0 => [.. input[..from], .. Repeated(token), .. input[from..]],
                    < 10 => input[..from],
                    < 20 => [.. input[..from], .. other[otherFrom..]],
                    < 45 => [.. input[..from], .. input[to..]],
                    < 75 => [.. input[..from], .. token, .. input[from..]],
                    < 120 => [.. input[..from], .. token, .. input[to..]],
                    < 160 => Overwritten(input, from, token),
                    _ => Overwritten(input, from, [any()]),
                };
            }

            yield return input;
        }
    }

    private static T[] Overwritten<T>(T[] input, int at, T[] token) =>
        [.. input[..at], .. token, .. input[Math.Min(input.Length, at + token.Length)..]];

    private static IEnumerable<T> Repeated<T>(T[] token) =>
        Enumerable.Repeat(token, RepeatedMax / Math.Max(1, token.Length)).SelectMany(static part => part);

    // A whole word of the input, or a few elements.
    private (int From, int To) PickRange<T>(T[] input, Func<T, bool> isInWord)
    {
        int from = Below(input.Length + 1);
        if (from == input.Length || !isInWord(input[from]) || Below(4) == 0)
        {
            return (from, Math.Min(input.Length, from + 1 + Below(1 + Below(24))));
        }

        int end = Array.FindIndex(input, from, element => !isInWord(element));
        return (Array.FindLastIndex(input, from, element => !isInWord(element)) + 1, end < 0 ? input.Length : end);
    }

    private T Pick<T>(IReadOnlyList<T> all) => all[Below(all.Count)];

    private int Below(int bound) => (int)_random.Below((ulong)bound);
}
