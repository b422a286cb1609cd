using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>
/// Compares the types of two versions of a typed state machine, and names the changes that are unsafe in a rolling deploy. A
/// test generates only the older version's commands, so no run would show most of them. Source: docs/reference/TYPED_STATE.md.
/// </summary>
internal sealed class TypeChanges
{
    private readonly IStateMachine _older;
    private readonly IStateMachine _newer;
    private readonly Use _use;
    private readonly NewMembers _newMembers;
    private readonly List<(TypeShape Older, TypeShape Newer)> _compared = [];
    private readonly List<string> _problems = [];

    private TypeChanges(IStateMachine older, IStateMachine newer, Use use)
    {
        _older = older;
        _newer = newer;
        _use = use;
        _newMembers = new(older, newer);
    }

    // Builds a whole command around one of its values.
    private delegate JsonNode? Embed(JsonNode? value);

    private enum Use
    {
        // Both versions read it strictly, whichever has written it.
        Command,

        // The newer version reads it strictly, from older clients.
        Query,

        // A state or a result, whose unknown members are skipped.
        Data,
    }

    /// <summary>Describes the unsafe changes; <see langword="null"/> if there are none, or the types are unknown.</summary>
    public static string? FindUnsafe(IStateMachine older, IStateMachine newer)
    {
        if ((older as SimpleStateMachine)?.Contract is not { } before || (newer as SimpleStateMachine)?.Contract is not { } after)
        {
            return null;
        }

        IEnumerable<string> problems =
        [
            .. Find(Use.Data, before.State, after.State), .. Find(Use.Command, before.Command, after.Command),
            .. Find(Use.Query, before.Query, after.Query), .. Find(Use.Data, before.CommandResult, after.CommandResult),
            .. Find(Use.Data, before.QueryResult, after.QueryResult),
        ];
        string list = string.Concat(problems.Distinct(StringComparer.Ordinal).Select(static problem => $"\n  {problem}"));
        return list.Length == 0 ? null : $"the upgrade to {newer.GetType().Name} is not safe in a rolling deploy:{list}";

        IEnumerable<string> Find(Use use, TypeShape? from, TypeShape? to)
        {
            TypeChanges changes = new(older, newer, use);
            changes.Compare(from, to, from?.Name ?? "", static value => value);

            // A server makes this comparison, too, but only for the state and the commands.
            TypeComparison? stored = TypeComparison.Of(from?.Description.Text ?? "", to, mayEdit: false, warn: null);
            return Misreading.Describe(stored?.Misreadings.Where(static one => !one.IsAccepted) ?? []).Concat(changes._problems);
        }
    }

    public static NewMembers FindNewMembers(IStateMachine older, IStateMachine newer)
    {
        TypeChanges changes = new(older, newer, Use.Command);
        changes.Compare(CommandOf(older), CommandOf(newer), "", static value => value);
        return changes._newMembers;

        static TypeShape? CommandOf(IStateMachine machine) => (machine as SimpleStateMachine)?.Contract?.Command;
    }

    // Returns the value as the reader writes it; null if it cannot read it.
    private static JsonElement? Reread(JsonElement json, TypeShape? reader) =>
        JsonValues.TryRead(json, reader, out object? value) && JsonValues.TryWrite(value, reader) is { } written
            ? JsonElement.Parse(written)
            : null;

    private static string? EnumNameOf(JsonElement json, TypeShape shape) =>
        JsonValues.TryRead(json, shape, out object? value) ? Enum.GetName(shape.Info.Type, value!) : null;

    private static MemberShape? Counterpart(MemberShape member, TypeShape other) => Array.Find(
        other.LoadedMembers,
        one => string.Equals(one.Json!.Name, member.Json!.Name, other.NameComparison));

    private static bool CouldHold(TypeShape? newer, TypeShape? older) =>
        JsonValues.TryRead(JsonElement.Parse(JsonSamples.Of(older)?.ToJsonString() ?? "null"), newer, out _);

    private void Compare(TypeShape? older, TypeShape? newer, string name, Embed embed)
    {
        if (older is null || newer is null)
        {
            return;
        }

        switch (older.Info.Kind, newer.Info.Kind)
        {
            case (JsonTypeInfoKind.Object, JsonTypeInfoKind.Object):
                CompareKinds(older, newer, embed);
                break;
            case (JsonTypeInfoKind.Enumerable, JsonTypeInfoKind.Enumerable):
                Compare(older.Element, newer.Element, name, item => embed(new JsonArray(item)));
                break;
            case (JsonTypeInfoKind.Dictionary, JsonTypeInfoKind.Dictionary):
                // JSON has the name of an enum key, not its number.
                if (older.Key?.Info.Type.IsEnum != true)
                {
                    CompareValues(older.Key, newer.Key, $"the keys of {name}", isKey: true);
                }

                Compare(older.Element, newer.Element, name, item => embed(new JsonObject { ["1"] = item }));
                break;
            case (JsonTypeInfoKind.None, JsonTypeInfoKind.None) when older.Info.Type.IsEnum && newer.Info.Type.IsEnum:
                CompareEnums(older, newer, embed);
                break;
            case (JsonTypeInfoKind.None, _) or (_, JsonTypeInfoKind.None):
                CompareValues(older, newer, name, isKey: false);
                break;
            default:
                ReportOtherType(older, newer, name);
                break;
        }
    }

    private void ReportOtherType(TypeShape older, TypeShape newer, string name) => _problems.Add(
        $"{name} changes from {older.Name} to {newer.Name}, so one version cannot read the other's values: add a new member");

    private void CompareValues(TypeShape? older, TypeShape? newer, string name, bool isKey)
    {
        // Every key is text in JSON.
        if (older is null || newer is null || (isKey && newer.Info.Type == typeof(string)))
        {
            return;
        }

        if (JsonSamples.ValuesOf(older).Any(value => Reread(value, older) is { } sent && !SurvivesRoundTrip(sent)))
        {
            ReportOtherType(older, newer, name);
        }

        bool SurvivesRoundTrip(JsonElement sent) => Reread(sent, newer) is { } returned
            && (Reread(returned, older) is not null || returned.ValueKind == JsonValueKind.Number);
    }

    private void CompareEnums(TypeShape older, TypeShape newer, Embed embed)
    {
        foreach (JsonElement value in JsonSamples.ValuesOf(older))
        {
            string name = EnumNameOf(value, older)!;
            bool isReadable = Enum.IsDefined(newer.Info.Type, name)
                ? JsonValues.TryRead(value, newer, out _)
                : EnumNameOf(value, newer) is not null;
            if (!isReadable)
            {
                _problems.Add($"{older.Name}.{name} is stored as {value.GetRawText()}, which the newer version reads as "
                    + "no value: keep the numbers and the stored names of an enum");
            }
        }

        foreach (JsonElement value in JsonSamples.ValuesOf(newer).Where(value => EnumNameOf(value, older) is null))
        {
            RequireVersion($"{newer.Name}.{EnumNameOf(value, newer)} is a new value", embed(JsonSamples.ToNode(value)));
        }
    }

    private void CompareKinds(TypeShape older, TypeShape newer, Embed embed)
    {
        if (_compared.Contains((older, newer)))
        {
            return;
        }

        _compared.Add((older, newer));
        foreach (JsonSamples.Kind kind in JsonSamples.KindsOf(older))
        {
            if (JsonSamples.KindsOf(newer).FirstOrDefault(kind.Matches) is { } same)
            {
                CompareMembers(kind.Shape, same.Shape, value => embed(same.Mark(value)));
            }
            else
            {
                string marker = kind.Discriminator is null ? "no discriminator" : $"the discriminator \"{kind.Discriminator}\"";
                _problems.Add($"the newer version cannot read {kind.Shape.Name}, which is stored with {marker}: keep that");
            }
        }

        foreach (JsonSamples.Kind kind in JsonSamples.KindsOf(newer).Where(kind => !JsonSamples.KindsOf(older).Any(kind.Matches)))
        {
            RequireVersion($"{kind.Shape.Name} is a new kind", embed(kind.Mark(JsonSamples.ObjectOf(kind.Shape))));
        }
    }

    private void CompareMembers(TypeShape older, TypeShape newer, Embed embed)
    {
        MemberShape[] added = Array.FindAll(newer.LoadedMembers, member => Counterpart(member, older) is null);
        foreach (MemberShape member in older.LoadedMembers)
        {
            if (Counterpart(member, newer) is not { } same)
            {
                CheckRemoved(member, older, newer, added);
                continue;
            }

            string name = $"{older.Name}.{member.Name}";
            Compare(older.ConvertedShapeOf(member), newer.ConvertedShapeOf(same), name, EmbedAs(same));
            CompareDefaults(name, older.DefaultsOf(member), newer.DefaultsOf(same));
        }

        // The older version may ignore a member of a request on purpose.
        foreach (MemberShape member in added.Where(member => _use == Use.Data || !older.Accepts(member.Json!.Name)))
        {
            CheckAdded(member, older, newer, EmbedAs(member));
        }

        // The other new members stay unset, because they could require the version in place of this one.
        Embed EmbedAs(MemberShape member) => value =>
        {
            JsonObject owner = JsonSamples.ObjectOf(newer);
            foreach (MemberShape other in added.Where(one => newer.DefaultsOf(one).Unset is not null))
            {
                owner.Remove(other.Json!.Name);
            }

            owner[member.Json!.Name] = value;
            return embed(owner);
        };
    }

    private void CheckRemoved(MemberShape member, TypeShape older, TypeShape newer, MemberShape[] added)
    {
        string name = $"{older.Name}.{member.Name}";
        bool isComputed = newer.Members.Any(one => string.Equals(one.Json?.Name, member.Json!.Name, newer.NameComparison));
        if (newer.Accepts(member.Json!.Name) && !isComputed)
        {
            return;
        }

        bool sharesMembers = added.Length < newer.LoadedMembers.Length;
        TypeShape? stored = older.ConvertedShapeOf(member);
        if (Array.Find(added, one => !sharesMembers || CouldHold(newer.ConvertedShapeOf(one), stored)) is { } successor)
        {
            _problems.Add(
                $"{name} seems to be renamed to {successor.Name}: give that [JsonPropertyName(\"{member.Json.Name}\")]");
        }
        else if (_use != Use.Data && (!isComputed || RequestValidator.IsRequired(member.Json)))
        {
            _problems.Add($"{name} is removed, so the newer version refuses what the older one has written: keep the member");
        }
    }

    private void CheckAdded(MemberShape member, TypeShape older, TypeShape newer, Embed embed)
    {
        JsonPropertyInfo json = member.Json!;
        string name = $"{newer.Name}.{member.Name}";
        object? ifMissing = member.GetValueIfMissing(newer.Prototype);
        bool isInvalidIfMissing = ifMissing is null && !json.IsGetNullable && !member.Type.IsValueType;
        bool mustBeSet = RequestValidator.IsRequired(json) || isInvalidIfMissing;
        bool isRequired = _use == Use.Data ? json.IsRequired : mustBeSet;
        if (isRequired)
        {
            _problems.Add($"{name} is new and required, so the newer version cannot read what the older one has written: make it "
                + "nullable, or a constructor parameter with a default");
        }
        else if (newer.DefaultsOf(member).Unset is null && member.IsAlwaysWritten)
        {
            JsonNode? value = JsonSamples.Of(newer.ConvertedShapeOf(member));
            RequireVersion($"{name} is new, and is written even if it is not set", embed(value));
        }
        else if (_use == Use.Command && older.Info.UnmappedMemberHandling != JsonUnmappedMemberHandling.Skip)
        {
            _newMembers.Add(member, newer, IsGuarded(embed(JsonSamples.OtherThanDefault(member, newer))));
        }
    }

    // Each version supplies its own default for a member that a client has omitted, or release 0.7.0 has removed.
    private void CompareDefaults(string name, MemberDefaults before, MemberDefaults after)
    {
        // Making a member nullable widens its type, which is safe until a command contains null.
        bool becomesNullable = before.IfMissing is null && Format(after.IfMissing) is "null";
        bool isOmitted = before.Unset is not null || after.Unset is not null;
        if (_use == Use.Command && isOmitted && !becomesNullable && !IsSame(before.IfMissing, after.IfMissing))
        {
            _problems.Add($"the default of {name} changes from {Format(before.IfMissing)} to {Format(after.IfMissing)}, but "
                + "commands in the log may omit a default value: keep it, or add a new member");
        }

        static bool IsSame(byte[]? one, byte[]? other) =>
            one is not null && other is not null && JsonElement.DeepEquals(JsonElement.Parse(one), JsonElement.Parse(other));

        static string Format(byte[]? value) => value is null ? "none" : Encoding.UTF8.GetString(value);
    }

    private void RequireVersion(string change, JsonNode? command)
    {
        if (_use == Use.Command && !IsGuarded(command))
        {
            _problems.Add($"{change}, so such a command stops the older servers: {_newMembers.Remedy}");
        }
    }

    private bool IsGuarded(JsonNode? command)
    {
        try
        {
            return _newer.RequiredVersion(Encoding.UTF8.GetBytes(command?.ToJsonString() ?? "null")) > _older.CodeVersion;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The command's own code has rejected the made-up values.
            return _newer.CodeVersion > _older.CodeVersion;
        }
    }
}
