#nullable enable
using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Microsoft.Build.Framework;

/// <summary>An MSBuild task that removes from a library's XML documentation what its PublicAPI files do not list.</summary>
public sealed class KeepPublicDocumentation : Microsoft.Build.Utilities.Task
{
    /// <summary>The XML documentation, which is rewritten.</summary>
    [Required]
    public string File { get; set; } = "";

    /// <summary>The PublicAPI files.</summary>
    [Required]
    public string[] Api { get; set; } = [];

    /// <inheritdoc/>
    public override bool Execute()
    {
        HashSet<string> listed = [.. Api.SelectMany(System.IO.File.ReadLines).Select(KeyOfListed)];
        XDocument documentation = XDocument.Load(File);
        XElement[] others = [.. documentation.Descendants("member").Where(one => !listed.Contains(KeyOfId(one.FirstAttribute.Value)))];
        if (others.Length > 0)
        {
            others.Remove();
            documentation.Save(File);
        }

        return true;
    }

    // Both formats are reduced to the full name without type arguments, and one comma for each parameter.
    private static string KeyOfListed(string line)
    {
        string name = Regex.Replace(line, @"^~?((abstract|const|override|readonly|sealed|static|virtual) )*| -> .*", "");
        name = Regex.Replace(name, @"(\w+ )?operator [^(]+", "op");
        name = Regex.Replace(name, @"extension<.*?\)(?=\.|$)", "extension");
        name = Regex.Replace(name, @"this\[(.*)\]", "Item($1)");
        name = RemoveNested(name, @"<[^<>]*>|(?<=[( ])\([^()]*\)|""[^""]*""");
        return KeyOf(Regex.Replace(name, @"\.(get|set|init)$|^([^(]*) = .*", "$2"));
    }

    private static string KeyOfId(string id)
    {
        string name = Regex.Replace(id.Substring(2), @"<G>\$\w+(`\d+)?(\.<M>\$\w+)?", "extension");
        name = RemoveNested(name, @"\{[^{}]*\}|`+\d+(?=[.(]|$)(?<![(,]`+\d+)|~.*");
        return KeyOf(Regex.Replace(Regex.Replace(name, @"\bop_\w+", "op"), @"(\w+)\.#ctor", "$1.$1"));
    }

    private static string KeyOf(string signature)
    {
        string[] parts = signature.Split(['('], 2);
        return parts.Length == 1 || parts[1] == ")" ? parts[0] : parts[0] + new string(',', parts[1].Split(',').Length);
    }

    private static string RemoveNested(string text, string innermost) =>
        Regex.IsMatch(text, innermost) ? RemoveNested(Regex.Replace(text, innermost, ""), innermost) : text;
}
