namespace RaftSim.Client;

/// <summary>A value that the user has given.</summary>
/// <param name="Source">The option or variable that has it, which an error names.</param>
/// <param name="Value">The value.</param>
internal sealed record GivenValue(string Source, string Value)
{
    /// <summary>Reads it as true or false, in the spellings of Go.</summary>
    public bool ToFlag() => Value switch
    {
        "1" or "t" or "T" or "true" or "True" or "TRUE" => true,
        "0" or "f" or "F" or "false" or "False" or "FALSE" => false,
        _ => throw Broken("must be true or false"),
    };

    /// <summary>Returns the error for a rule that it breaks.</summary>
    public SettingException Broken(string rule) => new($"{Source} \"{Value}\": {rule}");
}

/// <summary>An invalid setting or argument. The message names the value and the rule.</summary>
internal sealed class SettingException(string message, Exception? cause = null) : ArgumentException(message, cause);
