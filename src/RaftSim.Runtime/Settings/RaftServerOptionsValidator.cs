using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;

namespace RaftSim.Runtime;

/// <summary>The configuration section from which a server's settings were bound.</summary>
internal sealed record BoundSection(IConfiguration Section);

/// <summary>
/// Reports invalid settings of a server before anything is opened. A setting from a configuration section is named by
/// its key.
/// </summary>
internal sealed class RaftServerOptionsValidator(IEnumerable<BoundSection> sections) : IValidateOptions<RaftServerOptions>
{
    public ValidateOptionsResult Validate(string? name, RaftServerOptions options) =>
        options.Problems() is { Count: > 0 } errors
            ? ValidateOptionsResult.Fail(errors.Select(WithSource))
            : ValidateOptionsResult.Success;

    // Each error message begins with the property name.
    private string WithSource(string error)
    {
        string property = error.Split(' ', ':')[0];
        IConfigurationSection? source = sections
            .Select(bound => bound.Section.GetSection(property))
            .FirstOrDefault(entry => entry.Exists());
        return source is null ? error : source.Path + error[property.Length..];
    }
}
