using System.Text;

namespace RaftSim.Http.Access;

/// <summary>The body of a request that creates or changes a policy.</summary>
internal sealed record PolicyRequest(string Name, string Description, string Rules, PolicyJob? Job)
{
    private const int NameLengthMax = 128;
    private const int DescriptionBytesMax = 256;

    // The last one is from Nomad's web UI. Source: Nomad 2.1.1, api/acl.go, nomad/structs and ui/app/serializers.
    private static readonly string[] _fields =
        ["Rules", "Name", "Description", "JobACL", "RulesJSON", "Hash", "CreateIndex", "ModifyIndex", "ID"];

    /// <summary>Reads a valid JSON value. Throws <see cref="FormatException"/> if a name or a type is wrong.</summary>
    public static PolicyRequest Read(RawJson json)
    {
        RequestFields fields = new(json, "ACLPolicy");
        fields.RejectUnknown(_fields);
        RequestFields? job = fields.Fields("JobACL");
        job?.RejectUnknown("Namespace", "JobID", "Group", "Task");
        return new(
            fields.Text("Name"),
            fields.Text("Description"),
            fields.Text("Rules"),
            job is null ? null : new(job.Text("Namespace"), job.Text("JobID"), job.Text("Group"), job.Text("Task")));
    }

    /// <summary>
    /// Returns the policy to store. Throws <see cref="FormatException"/> with a one-line message if it is invalid.
    /// </summary>
    public StoredPolicy ToPolicy()
    {
        if (Validate() is { } error)
        {
            throw new FormatException($"policy 0 invalid: {error}");
        }

        try
        {
            return StoredPolicy.Of(Description, Rules, Job);
        }
        catch (FormatException e)
        {
            throw new FormatException($"policy 0 invalid: failed to parse rules: {e.Message}", e);
        }
    }

    private string? Validate() => Job switch
    {
        _ when Name.Length > NameLengthMax || !Name.All(static letter => char.IsAsciiLetterOrDigit(letter) || letter is '-') =>
            $"invalid name '{UserText.Escape(Name)}': must be 1 to {NameLengthMax} letters, digits and dashes",
        _ when Encoding.UTF8.GetByteCount(Description) > DescriptionBytesMax => $"description longer than {DescriptionBytesMax}",
        { JobID: not "", Namespace: "" } => "namespace must be set to set job ID",
        { Group: not "", JobID: "" } => "job ID must be set to set group",
        { Task: not "", Group: "" } => "group must be set to set task",
        _ => null,
    };
}
