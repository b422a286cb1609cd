using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>
/// Compares a stored type with this version's, as JSON is read: by the names of members and kinds, and not by those of classes.
/// It leaves out what reading itself refuses, such as an unknown kind, because that is how the rollback of a safe change looks.
/// </summary>
internal sealed class TypeComparison
{
    private readonly Queue<(StoredType Stored, TypeShape Own)> _pending = new();
    private readonly Lookup<(StoredType Stored, TypeShape Own), bool> _found = new();
    private readonly Lookup<(TypeShape Owner, string Member), bool> _new = new();
    private readonly Lookup<(TypeShape Owner, string Member), (JsonElement Value, Misreading? Misreading)> _omitted = new();
    private readonly Lookup<(TypeShape Owner, string Name), bool> _wasComputed = new();
    private readonly Lookup<TypeShape, RenumberedValue[]> _renumbered = new();
    private readonly bool _mayEdit;

    /// <summary>Compares two types, and all that they refer to.</summary>
    /// <param name="stored">The type of the version that has written the data.</param>
    /// <param name="own">This version's type.</param>
    /// <param name="mayEdit">See <see cref="OmittedValues.ReadBy"/>.</param>
    public TypeComparison(StoredType stored, TypeShape own, bool mayEdit)
    {
        _mayEdit = mayEdit;
        Add(stored, own);
        while (_pending.TryDequeue(out (StoredType Stored, TypeShape Own) next))
        {
            Compare(next.Stored, next.Own);
        }
    }

    /// <summary>What this version would misread, if the data has it.</summary>
    public List<Misreading> Misreadings { get; } = [];

    /// <summary>Whether a command of this version must have a member that the stored type may omit.</summary>
    public bool RequiresOmittedMember { get; private set; }

    /// <summary>Compares two versions of a program. Returns <see langword="null"/> if there is nothing to compare.</summary>
    /// <param name="description">The <see cref="TypeDescription"/> of the data; empty if it has none.</param>
    /// <param name="own">This version's type.</param>
    /// <param name="mayEdit">See <see cref="OmittedValues.ReadBy"/>.</param>
    /// <param name="warn">Is told of a description that cannot be read.</param>
    public static TypeComparison? Of(string description, TypeShape? own, bool mayEdit, Action<string>? warn) =>
        own is not null && !string.Equals(description, own.Description.Text, StringComparison.Ordinal)
        && StoredType.Parse(description, warn) is { } stored
            ? new(stored, own, mayEdit)
            : null;

    /// <summary>Whether the stored type lacks a member.</summary>
    public bool IsNew(TypeShape owner, MemberShape member) => _new.Contains((owner, member.Json!.Name));

    /// <summary>Whether the stored type has only computed a property of an object, which therefore has no data.</summary>
    public bool WasComputed(TypeShape owner, string name) => _wasComputed.TryFind((owner, name), out bool was) && was;

    /// <summary>Returns the value that a missing member had, and how it is misread; <see langword="null"/> if unknown.</summary>
    public (JsonElement Value, Misreading? Misreading)? FindOmitted(TypeShape owner, MemberShape member) =>
        _omitted.TryFind((owner, member.Json!.Name), out (JsonElement, Misreading?) omitted) ? omitted : null;

    public RenumberedValue[] RenumberedIn(TypeShape own) => _renumbered.TryFind(own, out RenumberedValue[] values) ? values : [];

    private void Add(StoredType? stored, TypeShape? own)
    {
        if (stored is not null && own is not null && _found.Add((stored, own), true))
        {
            _pending.Enqueue((stored, own));
        }
    }

    private void Compare(StoredType stored, TypeShape own)
    {
        if (own.EnumType is not null)
        {
            RenumberedValue[] values = [.. RenumberedValue.Find(stored, own)];
            _renumbered[own] = [.. RenumberedIn(own), .. values];
            Misreadings.AddRange(values.Select(static one => one.Misreading));
        }
        else if (own.Info.Kind == JsonTypeInfoKind.Object && stored.Members is { } members)
        {
            Array.ForEach(own.LoadedMembers, member => Compare(members, own, member));

            // One class may have replaced two. A member then has data if either has stored it.
            Array.ForEach(stored.Computed, name => _wasComputed.Add((own, name), true));
            Array.ForEach(members, member => _wasComputed[(own, member.Name)] = false);
            foreach ((string name, TypeShape derived) in own.Kinds)
            {
                Add(Array.Find(stored.Kinds, kind => string.Equals(kind.Name, name, StringComparison.Ordinal)).Type, derived);
            }
        }
        else
        {
            Add(stored.Items, own.Element);
            Add(stored.Keys, own.Key);
        }
    }

    private void Compare(StoredType.Member[] members, TypeShape owner, MemberShape member)
    {
        string name = member.Json!.Name;
        if (Array.Find(members, one => string.Equals(one.Name, name, owner.NameComparison)) is not { } stored)
        {
            _new.Add((owner, name), true);
            return;
        }

        Add(stored.Type, owner.ConvertedShapeOf(member));
        if (stored.Omitted is not { } omitted)
        {
            return;
        }

        RequiresOmittedMember |= RequestValidator.IsRequired(member.Json);
        if (OmittedValues.ReadBy(owner, member, _mayEdit) is { } read
            && !OmittedValues.AreSame(omitted, read, owner.ConvertedShapeOf(member)))
        {
            string subject = $"{owner.Name}.{member.Name}";
            Misreadings.Add(new(
                $"{subject} is omitted if it is {omitted.GetRawText()}, but this version reads it as "
                    + $"{Encoding.UTF8.GetString(read)} then",
                $"keep {omitted.GetRawText()} as the default of {subject}",
                [DroppedMembers.NameOf(owner, name)]));
            _omitted[(owner, name)] = (omitted, Misreadings[^1]);
        }
        else
        {
            _omitted.Add((owner, name), (omitted, null));
        }
    }
}
