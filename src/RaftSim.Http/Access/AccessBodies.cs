using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace RaftSim.Http.Access;

/// <summary>Serializes tokens and policies for responses. Source: Nomad HTTP API, "ACL Tokens" and "ACL Policies".</summary>
internal static class AccessBodies
{
    /// <summary>Writes a token.</summary>
    /// <param name="json">The JSON writer.</param>
    /// <param name="stored">The token.</param>
    /// <param name="secret">
    /// The secret if the token is new or the client sent it; otherwise empty, because the cluster does not store secrets.
    /// <see langword="null"/> selects the short form used in lists.
    /// </param>
    public static void Token(NomadJson json, Stored<StoredToken> stored, string? secret)
    {
        StoredToken token = stored.Value;
        string type = token.IsManagement ? "management" : "client";
        string ttl = token.TtlNanos is > 0 and { } nanos ? new Duration(nanos).ToString() : "";
        string? hash = token.Hash.Length > 0 ? HashOf([token.Name, type, .. token.Policies]) : null;
        IReadOnlyList<string>? policies = token.Policies.Count > 0 ? token.Policies : null;
        (string Name, Action<string> Write)[] members =
        [
            ("ExpirationTTL", name => json.Text(name, ttl)),
            ("AccessorID", name => json.Text(name, stored.Name)),
            ("SecretID", name => json.Text(name, secret!)),
            ("Name", name => json.Text(name, token.Name)),
            ("Type", name => json.Text(name, type)),
            ("Policies", name => Optional(json, name, policies, all => json.Array(all, json.Text))),
            ("Roles", name => Optional<string>(json, name, null, json.Text)),
            ("Global", name => json.Bool(name, token.IsGlobal)),
            ("Hash", name => Optional(json, name, hash, json.Text)),
            ("CreateTime", name => json.Text(name, FormatTime(token.CreateTime))),
            ("ExpirationTime",
                name => Optional(json, name, token.ExpirationTime is { } expiry ? FormatTime(expiry) : null, json.Text)),
            ("CreateIndex", name => json.Number(name, stored.CreateIndex.Value)),
            ("ModifyIndex", name => json.Number(name, stored.ModifyIndex.Value)),
        ];

        // Nomad sorts the members only in the short form.
        IEnumerable<(string Name, Action<string> Write)> shown = secret is not null
            ? members.AsEnumerable()
            : members.Where(static member => member.Name is not ("ExpirationTTL" or "SecretID"))
                .OrderBy(static member => member.Name, StringComparer.Ordinal);
        json.BeginObject();
        foreach ((string name, Action<string> write) in shown)
        {
            write(name);
        }

        json.EndObject();
    }

    /// <summary>Writes a policy. A list of policies leaves out their rules.</summary>
    public static void Policy(NomadJson json, Stored<StoredPolicy> stored, bool hasRules)
    {
        StoredPolicy policy = stored.Value;
        string rules = policy.Text ?? policy.Rules;
        json.BeginObject();
        json.Number("CreateIndex", stored.CreateIndex.Value);
        json.Text("Description", policy.Description);
        json.Text("Hash", HashOf([stored.Name, policy.Description, rules, policy.Job?.ToString() ?? ""]));
        Optional(json, "JobACL", policy.Job, job =>
        {
            json.BeginObject();
            json.Text("Group", job.Group);
            json.Text("JobID", job.JobID);
            json.Text("Namespace", job.Namespace);
            json.Text("Task", job.Task);
            json.EndObject();
        });
        json.Number("ModifyIndex", stored.ModifyIndex.Value);
        json.Text("Name", stored.Name);
        if (hasRules)
        {
            json.Text("Rules", rules);
        }

        json.EndObject();
    }

    private static void Optional<T>(NomadJson json, string name, T? value, Action<T> write)
        where T : class
    {
        json.Name(name);
        if (value is null)
        {
            json.Null();
        }
        else
        {
            write(value);
        }
    }

    // Clients compare the hash to detect content changes.
    private static string HashOf(string[] parts) =>
        Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', parts))));

    private static string FormatTime(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-ddTHH:mm:ss.FFFFFFF", CultureInfo.InvariantCulture) + "Z";
}
