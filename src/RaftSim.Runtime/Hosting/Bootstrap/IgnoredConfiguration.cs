using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.CommandLine;
using Microsoft.Extensions.Configuration.EnvironmentVariables;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace RaftSim.Runtime;

/// <summary>
/// Searches an application's configuration for bootstrap settings that did not reach the server's section.
/// <see cref="ConfigurationBinding"/> rejects the mistakes inside that section.
/// </summary>
internal sealed class IgnoredConfiguration(IConfigurationSection section, RaftServerOptions options, IServiceProvider services)
{
    /// <summary>Describes the first such setting; <see langword="null"/> if there is none, or the server has peers.</summary>
    public string? Find()
    {
        if (options.Peers.Count > 0 || services.GetService<IConfiguration>() is not IConfigurationRoot root)
        {
            return null;
        }

        return FindMisplacedKey(root) ?? FindEmptyList(root) ?? FindUnreadFile();
    }

    private static string NameOf(IConfigurationProvider provider) => provider switch
    {
        FileConfigurationProvider { Source.Path: string path } => path,
        EnvironmentVariablesConfigurationProvider => "the environment",
        CommandLineConfigurationProvider => "the command line",
        _ => "the configuration",
    };

    private static IConfigurationProvider? SourceOf(IConfigurationRoot root, string path) =>
        root.Providers.LastOrDefault(provider => provider.TryGet(path, out _));

    private static bool HasItems(string? list) => !string.IsNullOrWhiteSpace(list?.Replace(',', ' '));

    private string? FindMisplacedKey(IConfigurationRoot root)
    {
        foreach ((string path, string? value) in root.AsEnumerable().OrderBy(static pair => pair.Key, StringComparer.Ordinal))
        {
            if (IsMissing(BootstrapKeys.OfMisplaced(path, value, section.Key)) && !HasOwner(root, path)
                && SourceOf(root, path) is { } source)
            {
                return $"{path} in {NameOf(source)} is ignored: settings must be in the section {section.Path}";
            }
        }

        return null;
    }

    // Whether a key is in a section that was bound, or in that of another server.
    private bool HasOwner(IConfigurationRoot root, string path)
    {
        string? parent = ConfigurationPath.GetParentPath(path);
        if (parent is null)
        {
            return false;
        }

        bool isBound = services.GetServices<BoundSection>().Select(static bound => bound.Section).OfType<IConfigurationSection>()
            .Any(bound => string.Equals(bound.Path, parent, StringComparison.OrdinalIgnoreCase));
        bool isListItem = ConfigurationPath.GetSectionKey(parent).All(char.IsAsciiDigit);
        string name = root.GetSection(parent)[nameof(options.Name)] ?? options.Name;
        bool isOtherServer = !isListItem && !string.Equals(name, options.Name, StringComparison.Ordinal);
        return isBound || isOtherServer || HasOwner(root, parent);
    }

    // An empty list in a file is deliberate, but a shell or Compose passes an unset variable as an empty value.
    private string? FindEmptyList(IConfigurationRoot root)
    {
        List<IConfigurationSection> lists = [section.GetSection(nameof(options.Peers))];

        // The first server of a cluster has nothing to join, so an empty Join matters only if it hides another one.
        IConfigurationSection join = section.GetSection(nameof(options.Join));
        if (root.Providers.Any(provider => provider.TryGet(join.Path, out string? value) && HasItems(value)))
        {
            lists.Add(join);
        }

        foreach (IConfigurationSection list in lists.Where(static one => !HasItems(one.Value)))
        {
            IConfigurationProvider? source = SourceOf(root, list.Path);
            if (source is EnvironmentVariablesConfigurationProvider or CommandLineConfigurationProvider)
            {
                return $"{list.Path} in {NameOf(source)} is empty";
            }
        }

        return null;
    }

    private string? FindUnreadFile()
    {
        if (services.GetService<IHostEnvironment>() is not { } host)
        {
            return null;
        }

        string[] files = [$"appsettings.{host.EnvironmentName}.json", "appsettings.json"];
        return files.SelectMany(file => UnreadSettingsFiles.Find(host.ContentRootPath, file, section.Key))
            .Where(unread => IsMissing(unread.Input)).Select(static unread => unread.Warning).FirstOrDefault();
    }

    private bool IsMissing(BootstrapInput input) => input switch
    {
        BootstrapInput.OtherServers => true,
        BootstrapInput.DataDirectory => options.DataFolder is null && !options.Ephemeral,
        _ => false,
    };
}
