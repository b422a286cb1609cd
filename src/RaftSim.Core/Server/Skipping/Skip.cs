using System.Globalization;
using System.Text;

namespace RaftSim.Server;

/// <summary>
/// Names one call of the state machine that is left out because it throws. Its text is a value of
/// <see cref="ServerOptions.SkipCommands"/>, and is also what is sent and stored.
/// </summary>
/// <param name="Index">The index of the entry in Raft's log.</param>
/// <param name="Check">Distinguishes the entry from all others at that index, such as those of other clusters.</param>
/// <param name="WakeAt">
/// The <see cref="IStateMachine.WakeAt"/> for which the state machine is not woken from this entry on;
/// <see langword="null"/> if the entry's command is left out.
/// </param>
internal readonly record struct Skip(LogIndex Index, uint Check, TimeSpan? WakeAt)
{
    /// <summary>Describes the call for an operator.</summary>
    public string What => $"{(WakeAt is null ? "the command" : "the call of Wake")} at index {Index}";

    public static Skip Of(in AppliedEntry entry, TimeSpan? wakeAt)
    {
        string identity = FormattableString.Invariant(
            $"{entry.Index.Value} {entry.Term.Value} {entry.Command.Incarnation} {entry.Command.Sequence} {wakeAt?.Ticks}");
        return new Skip(entry.Index, Crc32C.Compute(Encoding.UTF8.GetBytes(identity)), wakeAt);
    }

    public static string Join(IEnumerable<Skip> skips) => string.Join(',', skips);

    /// <summary>Reads the text of <see cref="Join"/>; <see langword="null"/> if it is invalid.</summary>
    public static Skip[]? Split(string? text)
    {
        List<Skip> skips = [];
        foreach (string item in (text ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            if (Parse(item) is not { } skip)
            {
                return null;
            }

            skips.Add(skip);
        }

        return [.. skips];
    }

    public static Skip? Parse(string text)
    {
        string[] parts = text.Split('-');
        ulong ticks = 0;
        return parts is [_, { Length: 8 }] or [_, { Length: 8 }, _]
            && ulong.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out ulong index)
            && uint.TryParse(parts[1], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out uint check)
            && (parts.Length == 2 || ulong.TryParse(parts[2], NumberStyles.None, CultureInfo.InvariantCulture, out ticks))
                ? new Skip(new(index), check, parts.Length == 2 ? null : new TimeSpan(unchecked((long)ticks)))
                : null;
    }

    /// <summary>Whether the command of an entry is left out.</summary>
    public static bool OmitsCommand(in AppliedEntry entry)
    {
        foreach (Skip skip in entry.Skips ?? [])
        {
            if (skip.WakeAt is null && skip.Names(entry))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns the time at which a state machine wants to be woken, unless that call is left out at an entry.</summary>
    public static TimeSpan? DueAt(in AppliedEntry entry, TimeSpan? wakeAt)
    {
        foreach (Skip skip in entry.Skips ?? [])
        {
            if (skip.WakeAt == wakeAt && skip.Index <= entry.Index)
            {
                return null;
            }
        }

        return wakeAt;
    }

    public bool Names(in AppliedEntry entry) => Index == entry.Index && this == Of(entry, WakeAt);

    public override string ToString() => FormattableString.Invariant(
        $"{Index.Value}-{Check:x8}{(WakeAt is null ? "" : "-")}{unchecked((ulong?)WakeAt?.Ticks)}");
}
