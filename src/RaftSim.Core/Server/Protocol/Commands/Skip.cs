using System.Globalization;
using System.Text;

namespace RaftSim.Server;

/// <summary>
/// Identifies a state machine call that is skipped because it throws. Its string form is used in
/// <see cref="CommonServerOptions.SkipCommands"/>, on the wire and in storage.
/// </summary>
/// <param name="Index">The index of the entry in Raft's log.</param>
/// <param name="Checksum">A checksum that distinguishes the entry from others at that index, such as in other clusters.</param>
/// <param name="WakeAt">
/// The <see cref="IStateMachine.WakeAt"/> whose Wake call is skipped from this entry on; <see langword="null"/> if the entry's
/// command is skipped.
/// </param>
internal readonly record struct Skip(LogIndex Index, uint Checksum, TimeSpan? WakeAt)
{
    /// <summary>
    /// The type of the exception, if the servers skip the command by themselves; <see langword="null"/> for an operator's skip.
    /// It is not part of the identity, nor of the string form.
    /// </summary>
    public string? Cause { get; init; }

    public bool IsAutomatic => Cause is not null;

    /// <summary>Describes the call for an operator.</summary>
    public string Description => $"{(WakeAt is null ? "the command" : "the call of Wake")} at index {Index}";

    public static Skip Of(in AppliedEntry entry, TimeSpan? wakeAt) => Of(new(entry.Index, entry.Term), entry.Command, wakeAt);

    public static Skip Of(LogPosition entry, CommandId command, TimeSpan? wakeAt)
    {
        string identity = FormattableString.Invariant(
            $"{entry.Index.Value} {entry.Term.Value} {command.Incarnation} {command.Sequence} {wakeAt?.Ticks}");
        return new Skip(entry.Index, Crc32C.Compute(Encoding.UTF8.GetBytes(identity)), wakeAt);
    }

    public static string Join(IEnumerable<Skip> skips) => string.Join(',', skips);

    /// <summary>Parses the output of <see cref="Join"/>; <see langword="null"/> if it is invalid.</summary>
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
        if (parts.Length is not (2 or 3) || parts[1].Length != 8
            || !ulong.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out ulong index)
            || !uint.TryParse(parts[1], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out uint checksum))
        {
            return null;
        }

        if (parts.Length == 2)
        {
            return new Skip(new(index), checksum, WakeAt: null);
        }

        return ulong.TryParse(parts[2], NumberStyles.None, CultureInfo.InvariantCulture, out ulong ticks)
            ? new Skip(new(index), checksum, new TimeSpan(unchecked((long)ticks)))
            : null;
    }

    /// <summary>Whether the entry's command is skipped.</summary>
    public static bool OmitsCommand(in AppliedEntry entry) => FindFor(entry) is not null;

    /// <summary>Returns the skip of the entry's command; <see langword="null"/> if it has none.</summary>
    public static Skip? FindFor(in AppliedEntry entry)
    {
        foreach (Skip skip in entry.Skips ?? [])
        {
            if (skip.WakeAt is null && skip.Matches(entry))
            {
                return skip;
            }
        }

        return null;
    }

    /// <summary>Returns the state machine's wake-up time; null if that Wake call is skipped as of this entry.</summary>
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

    /// <summary>Returns consecutive entries with those of the agreed skips that may concern them.</summary>
    public static ReadOnlyMemory<AppliedEntry> Tag(ReadOnlyMemory<AppliedEntry> entries, Skip[] agreed)
    {
        foreach (Skip skip in agreed)
        {
            if (!entries.IsEmpty && skip.Concerns(entries.Span[0].Index))
            {
                return CopyWith(entries, agreed);
            }
        }

        return entries;
    }

    public bool MatchesAny(ReadOnlySpan<AppliedEntry> entries)
    {
        foreach (ref readonly AppliedEntry entry in entries)
        {
            if (Matches(entry))
            {
                return true;
            }
        }

        return false;
    }

    public bool Matches(in AppliedEntry entry) => Index == entry.Index && this == Of(entry, WakeAt);

    public bool Equals(Skip other) => Index == other.Index && Checksum == other.Checksum && WakeAt == other.WakeAt;

    public override int GetHashCode() => unchecked((int)Checksum);

    public override string ToString()
    {
        string wakeSuffix = WakeAt is { } wakeAt ? FormattableString.Invariant($"-{unchecked((ulong)wakeAt.Ticks)}") : "";
        return FormattableString.Invariant($"{Index.Value}-{Checksum:x8}{wakeSuffix}");
    }

    // A separate method, so that nothing is allocated unless a skip concerns the entries.
    private static AppliedEntry[] CopyWith(ReadOnlyMemory<AppliedEntry> entries, Skip[] agreed)
    {
        Skip[] skips = Array.FindAll(agreed, skip => skip.Concerns(entries.Span[0].Index));
        return Array.ConvertAll(entries.ToArray(), entry => entry with { Skips = skips });
    }

    // An error names the earlier skips of the operator, too.
    private bool Concerns(LogIndex first) => !IsAutomatic || Index >= first;
}
