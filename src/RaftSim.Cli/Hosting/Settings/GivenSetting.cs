namespace RaftSim.Cli.Settings;

/// <summary>The text that one source gives to a setting.</summary>
/// <param name="Setting">The setting.</param>
/// <param name="Name">What the source calls it: the option, the variable, or the file and the key.</param>
/// <param name="Text">The value. The items of a list are separated by commas.</param>
internal sealed record GivenSetting(Setting Setting, string Name, string Text)
{
    /// <summary>Whether it is a list in numbered environment variables.</summary>
    public bool IsNumbered { get; init; }
}
