using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;

namespace RaftSim.Server;

/// <summary>Adds, changes and removes properties in JSON, and leaves every other byte as it is.</summary>
/// <param name="json">The text of a document from <see cref="JsonWalker.Parse"/>.</param>
internal sealed class JsonEditor(ReadOnlyMemory<byte> json)
{
    private readonly List<Edit> _edits = [];

    public bool HasEdits => _edits.Count > 0;

    /// <summary>Appends members with the JSON of their values to an object, once.</summary>
    public void Append(JsonElement owner, List<(MemberShape Member, byte[] Value)> members)
    {
        byte[] text = [];
        foreach ((MemberShape member, byte[] value) in members)
        {
            text = [.. text, .. ",\""u8, .. JsonEncodedText.Encode(member.Json!.Name).EncodedUtf8Bytes, .. "\":"u8, .. value];
        }

        if (text.Length > 0)
        {
            int closingBrace = EndOf(owner) - 1;
            _edits.Add(new(closingBrace, closingBrace, owner.GetPropertyCount() == 0 ? text[1..] : text));
        }
    }

    public void Replace(JsonElement value, byte[] replacement) =>
        _edits.Add(new(StartOf(JsonMarshal.GetRawUtf8Value(value)), EndOf(value), replacement));

    /// <summary>Adds an edit that changes nothing, at the end of a value.</summary>
    public void Mark(JsonElement value) => _edits.Add(new(EndOf(value), EndOf(value), []));

    /// <summary>Removes properties from an object, once.</summary>
    public void Remove(JsonElement owner, Func<JsonProperty, bool> isRemoved)
    {
        int afterOpeningBrace = StartOf(JsonMarshal.GetRawUtf8Value(owner)) + 1;
        int previousEnd = afterOpeningBrace;
        bool keepsAny = false;
        foreach (JsonProperty property in owner.EnumerateObject())
        {
            if (isRemoved(property))
            {
                _edits.Add(new(previousEnd, EndOf(property.Value), []));
            }
            else
            {
                // A property that becomes the first one loses its comma.
                if (!keepsAny && previousEnd > afterOpeningBrace)
                {
                    int openingQuote = StartOf(JsonMarshal.GetRawUtf8PropertyName(property)) - 1;
                    _edits.Add(new(previousEnd, openingQuote, []));
                }

                keepsAny = true;
            }

            previousEnd = EndOf(property.Value);
        }
    }

    /// <summary>Returns the edited JSON.</summary>
    public ReadOnlyMemory<byte> ToBytes()
    {
        if (!HasEdits)
        {
            return json;
        }

        ArrayBufferWriter<byte> edited = new(json.Length + _edits.Sum(static edit => edit.Replacement.Length));
        int position = 0;
        foreach ((int start, int end, byte[] replacement) in SortEdits())
        {
            edited.Write(json.Span[position..start]);
            edited.Write(replacement);
            position = end;
        }

        edited.Write(json.Span[position..]);
        return edited.WrittenMemory;
    }

    /// <summary>Sorts the edits by position, drops those within text that another one replaces, and returns the rest.</summary>
    public List<Edit> SortEdits()
    {
        _edits.Sort(static (one, other) => (one.Start, one.End).CompareTo((other.Start, other.End)));
        int kept = 0;
        for (int i = 0; i < _edits.Count; i++)
        {
            if (kept == 0 || _edits[i].Start >= _edits[kept - 1].End)
            {
                _edits[kept++] = _edits[i];
            }
        }

        _edits.RemoveRange(kept, _edits.Count - kept);
        return _edits;
    }

    /// <summary>Returns the offset after a value.</summary>
    public int EndOf(JsonElement value)
    {
        ReadOnlySpan<byte> text = JsonMarshal.GetRawUtf8Value(value);
        return StartOf(text) + text.Length;
    }

    private int StartOf(ReadOnlySpan<byte> part)
    {
        json.Span.Overlaps(part, out int start);
        return start;
    }

    public readonly record struct Edit(int Start, int End, byte[] Replacement);
}
