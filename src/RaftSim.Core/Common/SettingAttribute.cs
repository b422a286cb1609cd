namespace RaftSim;

/// <summary>
/// Declares a public property of an options type as a setting. Its initial value is the default. <c>raftsim</c> derives the flag,
/// the environment variable and the key in its file from the property's name. The property is a <see cref="bool"/>,
/// <see cref="int"/>, <see cref="long"/>, <see cref="ulong"/>, <see cref="Duration"/> or <see cref="string"/>.
/// </summary>
/// <param name="group">The heading under which the help and SETTINGS.md show it.</param>
/// <param name="description">Its line in the help and in SETTINGS.md.</param>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class SettingAttribute(SettingGroup group, string description) : Attribute
{
    /// <summary>The <see cref="Min"/> of a duration that must be positive.</summary>
    public const string Positive = "1ns";

    /// <summary>The heading under which the help and SETTINGS.md show the setting.</summary>
    public SettingGroup Group => group;

    /// <summary>The setting's line in the help and in SETTINGS.md.</summary>
    public string Description => description;

    /// <summary>
    /// The smallest valid value: a number that is not negative, or for a duration a text such as <c>1ms</c>. It is 0 if only
    /// <see cref="Max"/> is given.
    /// </summary>
    public object? Min { get; set; }

    /// <summary>The largest valid value, written like <see cref="Min"/>.</summary>
    public object? Max { get; set; }

    /// <summary>The name of the flag, without dashes in front, if it is not that of the property.</summary>
    public string? Name { get; set; }

    /// <summary>The word for the value in the help, such as <c>BYTES</c>, if it does not follow from the type.</summary>
    public string? Placeholder { get; set; }
}
