using System.ComponentModel;
using System.Reflection;

namespace RaftSim.Integration.Tests.Tidy;

/// <summary>Tests that completion offers exactly the types that docs/reference/TYPES.md lists.</summary>
[Deterministic]
public sealed class TidySurfaceTests
{
    // The plumbing that earlier releases made public. No type may join it; lower the number when one becomes internal.
    private const int HiddenTypes = 187;

    // Every public type is listed for users, or is old plumbing that completion does not offer.
    [Fact]
    public void Public_types_are_listed_or_hidden() => Assert.Empty(Problems(PublicTypes(), ListedTypes()));

    // A new type cannot be made public by hiding it and writing it into the list of shipped types.
    [Fact]
    public void No_type_joins_the_hidden_ones() => Assert.Equal(HiddenTypes, PublicTypes().Count(static type => type.IsHidden));

    [Fact]
    public void Rule_finds_each_kind_of_violation()
    {
        PublicType[] types =
        [
            new("Listed", IsHidden: false, IsShipped: false),
            new("Plumbing", IsHidden: true, IsShipped: true),
            new("Unlisted", IsHidden: false, IsShipped: true),
            new("NewPlumbing", IsHidden: true, IsShipped: false),
            new("Needed", IsHidden: true, IsShipped: true),
        ];

        IEnumerable<string> found = Problems(types, ["Listed", "Needed", "Misspelled"]);

        Assert.Equal(["Unlisted", "NewPlumbing", "Needed", "Misspelled"], found.Select(static line => line.Split(' ')[0]));
    }

    private static IEnumerable<string> Problems(PublicType[] types, string[] listed) => types
        .Where(type => !(type.IsHidden && type.IsShipped) && !listed.Contains(type.Name, StringComparer.Ordinal))
        .Select(static type => $"{type.Name} is public: make it internal, or list it in TYPES.md")
        .Concat(listed
            .Except(types.Where(static type => !type.IsHidden).Select(static type => type.Name), StringComparer.Ordinal)
            .Select(static name => $"{name} is listed in TYPES.md, but is hidden or not public"));

    // Returns the words in backticks.
    private static string[] ListedTypes() =>
        [.. Golden.Read("docs/reference/TYPES.md").Split('`').Where(static (_, index) => index % 2 == 1)];

    private static PublicType[] PublicTypes() =>
    [
        .. from list in Golden.Find("src", "PublicAPI.Shipped.txt")
           let shipped = Golden.Read("src/" + list).Split('\n').Select(static line => line.Split('<')[0]).ToArray()
           from type in Assembly.Load(list.Split('/')[0]).GetExportedTypes()
           where !type.IsSpecialName // The compiler generates such types for extension blocks.
           select new PublicType(
               type.Name.Split('`')[0],
               type.GetCustomAttribute<EditorBrowsableAttribute>(inherit: false)?.State is EditorBrowsableState.Never,
               shipped.Contains(type.FullName!.Split('`')[0].Replace('+', '.'), StringComparer.Ordinal)),
    ];

    private sealed record PublicType(string Name, bool IsHidden, bool IsShipped);
}
