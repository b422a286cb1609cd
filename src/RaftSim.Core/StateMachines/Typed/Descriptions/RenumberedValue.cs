using System.Globalization;

namespace RaftSim.Server;

/// <summary>A stored value of an enum that has another meaning in this version.</summary>
/// <param name="Text">What it is stored as, without quotes.</param>
/// <param name="IsFlag">Whether it may be combined with others.</param>
/// <param name="Misreading">Its two meanings.</param>
internal sealed record RenumberedValue(string Text, bool IsFlag, Misreading Misreading)
{
    /// <summary>
    /// Compares two versions of an enum. A value has lost its meaning if none of its names is left, and either all of them have
    /// moved to other values, or all of its new names come from other values. So a value may be added, removed or renamed, and an
    /// alias such as Latest may move on. Each of these is the rollback of another one.
    /// </summary>
    public static IEnumerable<RenumberedValue> Find(StoredType stored, TypeShape own)
    {
        Type type = own.EnumType!;
        string[] ownNames = Enum.GetNames(type);
        ILookup<object, string> namesByValue = ownNames.ToLookup(name => Enum.Parse(type, name));
        SortedSet<string> storedNames = new(stored.Values.Select(static one => one.Name), StringComparer.Ordinal);
        string? remedy = null;
        foreach (IEnumerable<StoredType.Value> same in stored.Values.GroupBy(static one => one.Text, StringComparer.Ordinal))
        {
            // A value that cannot be read causes an error of its own.
            StoredType.Value first = same.First();
            if (!JsonValues.TryRead(first.Json, own, out object? read) || read is null)
            {
                continue;
            }

            string[] before = [.. same.Select(static one => one.Name)];
            string[] after = [.. namesByValue[read]];
            string[] moved = before.All(ownNames.Contains) ? before : after;
            if (moved.Length > 0 && moved.All(storedNames.Contains) && !before.Any(after.Contains))
            {
                remedy ??= RemedyFor(type, stored);
                string problem = $"{TypeFacts.NameOf(type)}.{first.Name} is stored as {first.Json.GetRawText()}, which this "
                    + $"version reads as {after.FirstOrDefault() ?? "no value"}";
                string[] names = Array.ConvertAll(moved, name => DroppedMembers.NameOf(type, name));
                yield return new(first.Text, stored.IsFlags, new(problem, remedy, names));
            }
        }
    }

    /// <summary>Whether a stored value is this one, or a combination of flags that has it.</summary>
    public bool IsIn(string stored)
    {
        if (IsFlag && TryParse(Text, out Int128 flag) && flag != 0 && TryParse(stored, out Int128 flags))
        {
            return (flags & flag) != 0;
        }

        return IsFlag ? stored.Split(", ").Contains(Text) : string.Equals(stored, Text, StringComparison.Ordinal);
    }

    private static bool TryParse(string text, out Int128 number) =>
        Int128.TryParse(text, CultureInfo.InvariantCulture, out number);

    // A value without a number follows its predecessor, so the list must have all of them.
    private static string RemedyFor(Type type, StoredType stored) =>
        $"keep the stored values of {TypeFacts.NameOf(type)} ("
        + string.Join(", ", stored.Values.Select(static one => $"{one.Name} = {one.Json.GetRawText()}"))
        + "), and give any other value an unused one";
}
