using RaftSim.Runtime;

namespace RaftSim.Cli.Settings;

/// <summary>Reports a setting or a file that is ignored.</summary>
/// <param name="Text">The message, which names the source.</param>
/// <param name="Source">The source that has the mistake.</param>
/// <param name="Lost">What the server may be missing because of it.</param>
internal sealed record SettingWarning(string Text, SettingSource Source, BootstrapInput Lost);
