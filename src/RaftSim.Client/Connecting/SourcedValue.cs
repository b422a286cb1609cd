namespace RaftSim.Client;

/// <summary>A user-supplied value and its source.</summary>
/// <param name="Source">The option or environment variable that it came from, for error messages.</param>
/// <param name="Value">The value.</param>
internal sealed record SourcedValue(string Source, string Value)
{
    /// <summary>Parses the value as a boolean, accepting Go's spellings.</summary>
    public bool ToBool() => Value switch
    {
        "1" or "t" or "T" or "true" or "True" or "TRUE" => true,
        "0" or "f" or "F" or "false" or "False" or "FALSE" => false,
        _ => throw Invalid("must be true or false"),
    };

    /// <summary>Returns the exception for a validation rule that the value violates.</summary>
    public SettingException Invalid(string rule) => new($"{Source} \"{Value}\": {rule}");
}

/// <summary>An invalid setting or argument. The message names the value and the rule.</summary>
internal sealed class SettingException(string message, Exception? cause = null) : ArgumentException(message, cause);
