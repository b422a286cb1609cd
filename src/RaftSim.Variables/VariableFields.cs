using RaftSim.Http;

namespace RaftSim.Variables;

/// <summary>The fields of a variable in JSON. Source: Nomad 2.1.1, api/variables.go; its web UI adds <c>ID</c>.</summary>
internal static class VariableFields
{
    /// <summary>Throws <see cref="FormatException"/> for any other field. The keys of the items are data.</summary>
    public static void RejectUnknown(RequestFields variable)
    {
        variable.RejectUnknown(
            "Items", "Lock", "Namespace", "Path", "CreateIndex", "ModifyIndex", "CreateTime", "ModifyTime", "ID");
        variable.Fields("Lock")?.RejectUnknown("ID", "TTL", "LockDelay");
    }
}
