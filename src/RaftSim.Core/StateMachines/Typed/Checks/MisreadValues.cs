using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>
/// Finds the values in a snapshot or command that this version would misread. A change of the type is harmless while no value
/// shows it, as when an enum that ends with Count grows.
/// </summary>
internal sealed class MisreadValues
{
    private readonly TypeComparison _types;
    private readonly List<Misreading> _renumbered = [];
    private readonly List<Misreading> _defaults = [];

    // An omitted value is the same in every object, so it is examined once.
    private readonly Lookup<(TypeShape Owner, string Member), bool> _omitted = new();

    private MisreadValues(TypeComparison types) => _types = types;

    /// <summary>Returns the error for some JSON; <see langword="null"/> if this version reads all its values as meant.</summary>
    /// <param name="json">The JSON.</param>
    /// <param name="root">This version's type for it.</param>
    /// <param name="types">How the stored type differs.</param>
    /// <param name="subject">What the error calls the JSON.</param>
    public static string? FindError(JsonElement json, TypeShape root, TypeComparison? types, string subject)
    {
        if (types is not { Misreadings.Count: > 0 })
        {
            return null;
        }

        MisreadValues found = new(types);
        found.Examine(json, root);
        Misreading[] defaults = [.. found._defaults.Where(static one => !one.IsAccepted)];
        return (found._renumbered, defaults) switch
        {
            ([], []) => null,
            ([], _) => $"{Misreading.ErrorFor(subject, defaults)}. To replace the omitted values with the new default, "
                + Misreading.AdviceToAccept(defaults),
            _ => Misreading.ErrorFor(subject, [.. found._renumbered, .. defaults]),
        };
    }

    private static void AddOnce(List<Misreading> found, Misreading? misreading)
    {
        if (misreading is not null && !found.Contains(misreading))
        {
            found.Add(misreading);
        }
    }

    private void Examine(JsonElement json, TypeShape? shape)
    {
        if (shape is null)
        {
            return;
        }

        if (_types.RenumberedIn(shape).Length > 0)
        {
            ExamineEnum(json.ToString(), shape);
        }
        else if (shape.Info.Kind == JsonTypeInfoKind.Object)
        {
            ExamineMembers(json, shape);
        }
        else
        {
            ExamineKeys(json, shape.Key);
            foreach (JsonPart item in JsonWalker.PartsOf(json, shape))
            {
                Examine(item.Value, item.Shape);
            }
        }
    }

    private void ExamineEnum(string stored, TypeShape shape) =>
        AddOnce(_renumbered, Array.Find(_types.RenumberedIn(shape), one => one.IsIn(stored))?.Misreading);

    private void ExamineKeys(JsonElement json, TypeShape? key)
    {
        if (key is not null && json.ValueKind == JsonValueKind.Object && _types.RenumberedIn(key).Length > 0)
        {
            foreach (JsonProperty entry in json.EnumerateObject())
            {
                ExamineEnum(entry.Name, key);
            }
        }
    }

    private void ExamineMembers(JsonElement json, TypeShape declared)
    {
        if (json.ValueKind != JsonValueKind.Object || json.TryGetProperty("$ref"u8, out _))
        {
            return;
        }

        TypeShape owner = declared.DerivedTypeOf(json);
        List<MemberShape> missing = [.. owner.LoadedMembers];
        foreach (JsonProperty property in json.EnumerateObject())
        {
            if (owner.MemberOf(property) is { IsLoaded: true } member)
            {
                missing.Remove(member);
                Examine(property.Value, owner.ConvertedShapeOf(member));
            }
        }

        foreach (MemberShape member in missing)
        {
            if (_types.FindOmitted(owner, member) is { } omitted && _omitted.Add((owner, member.Name), true))
            {
                AddOnce(_defaults, omitted.Misreading);
                Examine(omitted.Value, owner.ConvertedShapeOf(member));
            }
        }
    }
}
