using System.Security.Cryptography.X509Certificates;
using RaftSim.Client;
using RaftSim.Runtime;

namespace RaftSim.Cli.Certificates;

/// <summary>Loads the PEM files that options specify, the same way servers do. Errors name the offending option.</summary>
internal static class PemOptions
{
    /// <summary>Returns the certificates of a file, at least one.</summary>
    public static X509Certificate2Collection Certificates(SourcedValue file, string directory) =>
        OptionFile.WithPath(file.Source, file.Value, directory, PemFiles.Certificates);

    /// <summary>Returns the first certificate, combined with its private key from the key file.</summary>
    public static X509Certificate2 KeyFor(
        X509Certificate2Collection certificates, SourcedValue file, SourcedValue key, string directory) =>
        OptionFile.WithPath(key.Source, key.Value, directory, path => PemFiles.WithKey(certificates[0], file.Value, path));
}
