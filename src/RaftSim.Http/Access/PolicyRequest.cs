using System.Text;

namespace RaftSim.Http.Access;

/// <summary>The body of a request that creates or changes a policy.</summary>
internal sealed record PolicyRequest(string Name, string Description, string Rules, PolicyJob? Job)
{
    private const int NameLengthMax = 128;
    private const int DescriptionBytesMax = 256;

    /// <summary>Reads a valid JSON value. Throws <see cref="FormatException"/> if a type is wrong.</summary>
    public static PolicyRequest Read(RawJson json)
    {
        RequestFields fields = new(json, "ACLPolicy");
        return new(
            fields.Text("Name"),
            fields.Text("Description"),
            fields.Text("Rules"),
            fields.Fields("JobACL") is { } job
                ? new(job.Text("Namespace"), job.Text("JobID"), job.Text("Group"), job.Text("Task"))
                : null);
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
