namespace RaftSim.Runtime;

/// <summary>Formats the arguments of a command that a message suggests.</summary>
internal static class ShellArgument
{
    /// <summary>Quotes an argument for the shell if it contains special characters.</summary>
    public static string Quote(string argument)
    {
        if (argument.Length > 0
            && argument.All(static character => char.IsLetterOrDigit(character) || "-_./:=,+%@".Contains(character)))
        {
            return argument;
        }

        bool isPlain = OperatingSystem.IsWindows() || argument.All(static character => !"\"$`\\!".Contains(character));
        return isPlain ? $"\"{argument}\"" : $"'{argument.Replace("'", "'\\''", StringComparison.Ordinal)}'";
    }
}
