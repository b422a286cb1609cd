using System.Reflection;

namespace RaftSim.Integration.Tests.PublicApi;

/// <summary>The types of all packages, for tests that cover the whole public API.</summary>
internal static class PublicTypes
{
    public static Type[] All { get; } =
        [.. Golden.Find("src", "PublicAPI.Shipped.txt").SelectMany(list => Assembly.Load(list.Split('/')[0]).GetExportedTypes())];

    public static PropertyInfo[] PropertiesOf(Type type) => type.GetProperties(BindingFlags.Public | BindingFlags.Instance);

    public static PropertyInfo[] SettersOf(Type type) => [.. PropertiesOf(type).Where(one => one.SetMethod?.IsPublic == true)];

    /// <summary>Returns our types that the properties of some types lead to, and those types themselves.</summary>
    public static List<Type> Reachable(IEnumerable<Type> roots)
    {
        List<Type> found = [.. roots.SelectMany(PartsOf).Intersect(All)];
        for (int i = 0; i < found.Count; i++)
        {
            IEnumerable<Type> next = PropertiesOf(found[i]).SelectMany(one => PartsOf(one.PropertyType));
            found.AddRange([.. next.Intersect(All).Except(found)]);
        }

        return found;
    }

    private static IEnumerable<Type> PartsOf(Type type) => type.GetGenericArguments().SelectMany(PartsOf).Prepend(type);
}
