namespace RaftSim.Simulation.Scenarios;

/// <summary>The product whose servers a scenario simulates.</summary>
internal enum Product : byte
{
    /// <summary>RaftSim's own servers.</summary>
    RaftSim,

    /// <summary>Nomad's community edition, which ignores redundancy zones, read replicas and upgrade migrations.</summary>
    Nomad,

    /// <summary>Nomad Enterprise, as its documentation describes it.</summary>
    NomadEnterprise,
}

/// <summary>The names of products.</summary>
internal static class Products
{
    private static readonly string[] _keywords = ["raftsim", "nomad", "nomad-enterprise"];
    private static readonly string[] _titles = ["RaftSim", "Nomad", "Nomad Enterprise"];

    /// <summary>The keywords of all products in the scenario language.</summary>
    public static IReadOnlyList<string> Keywords => _keywords;

    /// <summary>The product's keyword in the scenario language.</summary>
    public static string Keyword(this Product product) => _keywords[(int)product];

    /// <summary>The display name.</summary>
    public static string Title(this Product product) => _titles[(int)product];

    /// <summary>Finds a product by keyword or display name, ignoring case; null for an unknown name.</summary>
    public static Product? Find(string text)
    {
        string keyword = text.Replace(' ', '-');
        int index = Array.FindIndex(_keywords, word => string.Equals(word, keyword, StringComparison.OrdinalIgnoreCase));
        return index >= 0 ? (Product)index : null;
    }
}
