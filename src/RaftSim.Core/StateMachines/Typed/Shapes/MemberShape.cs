using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>A property or field of a serialized type.</summary>
/// <param name="Member">Its declaration.</param>
/// <param name="Json">Its contract; <see langword="null"/> if it is not written.</param>
/// <param name="Role">Whether and how it is read.</param>
internal sealed record MemberShape(MemberInfo Member, JsonPropertyInfo? Json, MemberRole Role)
{
    // The compiler names the field of an auto-property or a primary constructor's parameter "<Name>…".
    public string Name { get; } = Member.Name.TrimStart('<').Split('>')[0];

    /// <summary>Its name in JSON, as UTF-8; empty if it is not written.</summary>
    public byte[] JsonName { get; } = Encoding.UTF8.GetBytes(Json?.Name ?? "");

    public Type Type { get; } = Member is FieldInfo stored ? stored.FieldType : ((PropertyInfo)Member).PropertyType;

    /// <summary>Whether it is a field or an auto-property.</summary>
    public bool HasStorage { get; } = Member is FieldInfo
        || ((PropertyInfo)Member).GetMethod?.IsDefined(typeof(CompilerGeneratedAttribute)) == true;

    public bool HasSetter => Member is FieldInfo { IsInitOnly: false } or PropertyInfo { CanWrite: true };

    /// <summary>Whether neither its getter nor its setter runs the user's code.</summary>
    public bool HasPlainAccessors => HasStorage && !HasCustomSetter;

    private bool HasCustomSetter =>
        Member is PropertyInfo { SetMethod: { } setter } && !setter.IsDefined(typeof(CompilerGeneratedAttribute));

    /// <summary>Whether it can be assigned after its object is constructed. A required modifier marks an init accessor.</summary>
    public bool IsAssignable { get; } = Member is FieldInfo { IsInitOnly: false }
        || (Member as PropertyInfo)?.SetMethod?.ReturnParameter.GetRequiredCustomModifiers().Length == 0;

    /// <summary>Whether it is one of <see cref="TypeShape.InitOnlyProperties"/>.</summary>
    public bool IsInitOnly { get; init; }

    /// <summary>Whether it is set while its object is constructed, even if JSON lacks it.</summary>
    public bool IsArgument => IsInitOnly || Json?.AssociatedParameter is not null;

    /// <summary>Whether it is read as null or 0 if JSON lacks it, whatever its initializer says.</summary>
    public bool IsZeroIfMissing => IsInitOnly || Json?.AssociatedParameter is { HasDefaultValue: false };

    public bool HasConverter => Json?.CustomConverter is not null;

    public bool IsLoaded => Role is MemberRole.Settable or MemberRole.NonPublicSetter or MemberRole.Populated;

    /// <summary>When the serializer leaves it out, if it is written at all.</summary>
    public JsonIgnoreCondition IgnoreCondition { get; init; }

    /// <summary>Whether the context leaves it out although it could be loaded.</summary>
    public bool IsOmittedAsReadOnly => IsLoaded && Json!.Set is null
        && (Member is FieldInfo ? Json.Options.IgnoreReadOnlyFields : Json.Options.IgnoreReadOnlyProperties);

    /// <summary>Whether every valid value is written, so that JSON without it is from another version.</summary>
    public bool IsAlwaysWritten => IgnoreCondition switch
    {
        JsonIgnoreCondition.WhenWritingNull => !Json!.IsGetNullable,
        JsonIgnoreCondition.WhenWritingDefault => !Json!.IsGetNullable && !Type.IsValueType,
        _ => !IsOmittedAsReadOnly,
    };

    public object? GetValue(object owner)
    {
        if (Json?.Get is { } get)
        {
            return get(owner);
        }

        return Member is FieldInfo stored ? stored.GetValue(owner) : ((PropertyInfo)Member).GetValue(owner);
    }

    /// <summary>Returns the value in a new instance, which a getter may not expect; <see langword="null"/> if unknown.</summary>
    public object? GetInitialValue(object? owner)
    {
        try
        {
            return owner is null ? null : GetValue(owner);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }

    /// <summary>Returns the value that it is read with if JSON lacks it. <see langword="null"/> may stand for 0.</summary>
    public object? GetValueIfMissing(object? prototype) =>
        IsArgument ? Json!.AssociatedParameter?.DefaultValue : GetInitialValue(prototype);

    // The contract has no setter for a private one.
    public void SetValue(object owner, object? value)
    {
        if (Member is FieldInfo stored)
        {
            stored.SetValue(owner, value);
        }
        else
        {
            ((PropertyInfo)Member).SetValue(owner, value, BindingFlags.DoNotWrapExceptions, null, null, null);
        }
    }
}
