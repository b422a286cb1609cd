using System.Globalization;
using System.Text;
using RaftSim.Simulation;

namespace RaftSim.WhatIf.Reports;

/// <summary>Builds the sentences of a report from templates.</summary>
internal static class ReportText
{
    /// <summary>The placeholder for the server names in a template.</summary>
    public const string Who = "{who}";

    /// <summary>The placeholder for the singular "s" of a second verb; empty for several servers.</summary>
    public const string Singular = "{s}";

    /// <summary>
    /// Expands a template to a sentence with a full stop. A template with "it", "its" or "identity" is repeated for each server.
    /// </summary>
    public static string Sentence(string template, IReadOnlyList<string> names)
    {
        bool isPerServer = names.Count > 1 && template.Contains(Who, StringComparison.Ordinal)
            && template.Split(' ').Any(static word => word is "it" or "its" or "identity");
        return isPerServer
            ? string.Join(' ', names.Select(name => Sentence(template, [name])))
            : Clause(char.ToUpperInvariant(template[0]) + template[1..], names) + ".";
    }

    /// <summary>Expands a template to a clause whose verbs agree with the number of servers.</summary>
    public static string Clause(string template, IReadOnlyList<string> names)
    {
        string text = template;
        const string Subject = Who + " ";
        if (names.Count > 1 && template.StartsWith(Subject, StringComparison.Ordinal))
        {
            string[] words = template[Subject.Length..].Split(' ', 2);
            text = Subject + Plural(words[0]) + (words.Length > 1 ? " " + words[1] : "");
        }

        return text.Replace(Singular, names.Count > 1 ? "" : "s", StringComparison.Ordinal)
            .Replace(Who, NameList.Join(names), StringComparison.Ordinal);
    }

    /// <summary>Replaces s0, s1 and so on with the names of the servers.</summary>
    public static string Rename(string text, Func<int, string> nameOf)
    {
        StringBuilder renamed = new();
        int at = 0;
        while (at < text.Length)
        {
            int end = at + 1;
            while (text[at] == 's' && end < text.Length && char.IsAsciiDigit(text[end]))
            {
                end++;
            }

            ReadOnlySpan<char> digits = text.AsSpan((at + 1)..end);
            bool hasNumber = int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out int server);
            bool startsWord = at == 0 || !char.IsAsciiLetterOrDigit(text[at - 1]);
            bool endsWord = end == text.Length || !char.IsAsciiLetterOrDigit(text[end]);
            renamed.Append(hasNumber && startsWord && endsWord ? nameOf(server) : text[at..end]);
            at = end;
        }

        return renamed.ToString();
    }

    private static string Plural(string verb) => verb switch
    {
        "is" => "are",
        "has" => "have",
        "does" => "do",
        _ when verb.EndsWith("shes", StringComparison.Ordinal) => verb[..^2],
        _ when verb.EndsWith('s') => verb[..^1],
        _ => verb,
    };
}
