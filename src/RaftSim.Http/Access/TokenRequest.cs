using System.Globalization;
using System.Text;

namespace RaftSim.Http.Access;

/// <summary>The body of a request that creates or changes a token.</summary>
/// <param name="Accessor">The token to change; empty for a new one.</param>
/// <param name="Name">Its name.</param>
/// <param name="Type">Its type.</param>
/// <param name="Policies">The names of its policies.</param>
/// <param name="Role">The name or id of its first role; <see langword="null"/> if it has none.</param>
/// <param name="IsGlobal">Whether it is for all regions, of which there is one.</param>
/// <param name="Expiry">When it expires.</param>
/// <param name="Ttl">Its lifetime; zero for none.</param>
internal sealed record TokenRequest(
    string Accessor, string Name, string Type, string[] Policies, string? Role, bool IsGlobal, DateTimeOffset? Expiry,
        Duration Ttl)
{
    private const int NameBytesMax = 256;
    private const int PoliciesMax = 10_000;

    // The last one is from Nomad's web UI. Source: Nomad 2.1.1, api/acl.go, nomad/structs and ui/app/serializers.
    private static readonly string[] _fields =
    [
        "Name", "Type", "Policies", "Roles", "Global", "ExpirationTTL", "ExpirationTime", "AccessorID", "SecretID", "Hash",
        "CreateTime", "CreateIndex", "ModifyIndex", "ExpirationTimeVerbatim",
    ];

    /// <summary>Reads a valid JSON value. Throws <see cref="FormatException"/> if a name, a type or a size is wrong.</summary>
    public static TokenRequest Read(RawJson json)
    {
        RequestFields fields = new(json, "ACLToken");
        fields.RejectUnknown(_fields);
        if (fields.ValueOf("Policies").Members().Skip(PoliciesMax).Any())
        {
            throw new FormatException($"token 0 invalid: must have at most {PoliciesMax} policies");
        }

        RequestFields? role = fields.First("Roles");
        role?.RejectUnknown("ID", "Name");
        return new(
            fields.Text("AccessorID"),
            fields.Text("Name"),
            fields.Text("Type"),
            fields.Texts("Policies"),
            role?.Text("ID") is { Length: > 0 } id ? id : role?.Text("Name"),
            fields.Flag("Global"),
            fields.ValueOf("ExpirationTime").IsNull ? null : ParseTime(fields.Text("ExpirationTime")),
            fields.Span("ExpirationTTL"));
    }

    /// <summary>Returns the token to store. Throws <see cref="FormatException"/> with Nomad's message if it is invalid.</summary>
    /// <param name="existing">The token that is changed; <see langword="null"/> for a new one.</param>
    /// <param name="secret">The secret of a new token.</param>
    /// <param name="now">The current time.</param>
    public StoredToken ToToken(StoredToken? existing, string secret, DateTimeOffset now)
    {
        string? error = Validate() ?? (existing is null ? ValidateCreate(now) : ValidateUpdate(existing));
        if (error is not null)
        {
            throw new FormatException($"token 0 invalid: {error}");
        }

        if (Role is not null)
        {
            throw new FormatException($"cannot find role {UserText.Escape(Role)}");
        }

        DateTimeOffset? expiry = Expiry ?? (Ttl == Duration.Zero ? null : now + Ttl.ToTimeSpan());
        bool isManagement = Type is "management";
        return existing is null
            ? new(AccessSettings.HashOf(secret), Name, isManagement, Policies, IsGlobal, now, expiry) { TtlNanos = Ttl.Nanos }
            : existing with { Name = Name, IsManagement = isManagement, Policies = Policies };
    }

    // Go's clients send the zero time for none.
    private static DateTimeOffset? ParseTime(string text)
    {
        bool hasZone = text is [.., 'Z'] or [.., '+' or '-', _, _, ':', _, _];
        bool hasDate = text is [_, _, _, _, '-', _, _, '-', _, _, 'T', ..];
        if (!hasDate || !hasZone
            || !DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.None, out DateTimeOffset time))
        {
            throw new FormatException($"ExpirationTime {UserText.Quote(text)} must be a time such as \"2030-01-01T00:00:00Z\"");
        }

        return time == DateTimeOffset.MinValue ? null : time;
    }

    private string? Validate() => (Type, HasLinks: Policies.Length > 0 || Role is not null) switch
    {
        _ when Encoding.UTF8.GetByteCount(Name) > NameBytesMax => "token name too long",
        ("client", false) => "client token missing policies or roles",
        ("management", true) => "management token cannot be associated with policies or roles",
        ("client" or "management", _) => null,
        _ => "token type must be client or management",
    };

    private string? ValidateCreate(DateTimeOffset now) => Ttl.Nanos switch
    {
        < 0 => $"token expiration TTL '{Ttl}' should not be negative",
        _ => Expiry < now ? "expiration time cannot be before create time" : null,
    };

    // Tokens of version 0.1 have no stored TTL, so it is derived from the expiration time.
    private string? ValidateUpdate(StoredToken existing)
    {
        TimeSpan? difference = existing.ExpirationTime - existing.CreateTime - Ttl.ToTimeSpan();
        bool isSameTtl = existing.TtlNanos is { } nanos
            ? nanos == Ttl.Nanos
            : Ttl == Duration.Zero || difference?.Duration() < TimeSpan.FromSeconds(1);
        bool isSameScope = existing.IsGlobal == IsGlobal;
        bool isSameExpiry = Expiry is null || Expiry == existing.ExpirationTime;
        return (isSameScope, isSameTtl, isSameExpiry) switch
        {
            (false, _, _) => "cannot toggle global mode",
            (_, false, _) => "cannot update expiration TTL",
            (_, _, false) => "cannot update expiration time",
            _ => null,
        };
    }
}
