namespace RaftSim.Cli.Settings;

/// <summary>The sources of settings, in order of precedence, highest first.</summary>
internal enum SettingSource
{
    /// <summary>The options.</summary>
    CommandLine,

    /// <summary>The environment variables.</summary>
    Environment,

    /// <summary>A file such as appsettings.Production.json.</summary>
    EnvironmentFile,

    /// <summary>appsettings.json.</summary>
    BaseFile,
}
