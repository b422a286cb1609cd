namespace RaftSim.TestUtilities;

/// <summary>A command whose subclasses are in other assemblies, as with a library of contracts.</summary>
public class ContractOrder
{
    /// <summary>The ordered item.</summary>
    public string Item { get; set; } = "";
}
