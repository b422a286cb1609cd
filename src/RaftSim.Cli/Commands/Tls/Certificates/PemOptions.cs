using System.Security.Cryptography.X509Certificates;
using RaftSim.Client;
using RaftSim.Runtime;

namespace RaftSim.Cli.Certificates;

/// <summary>Loads the PEM files that options specify, the same way servers do. Errors name the offending option.</summary>
internal static class PemOptions
{
    /// <summary>Returns the certificates of a file, at least one.</summary>
    public static X509Certificate2Collection Certificates(GivenValue file, string folder) =>
        OptionFile.Use(file.Source, file.Value, folder, static path => new TlsPemFile(path).Certificates());

    /// <summary>Returns the first certificate, combined with its private key from the key file.</summary>
    public static X509Certificate2 KeyFor(
        X509Certificate2Collection certificates, GivenValue file, GivenValue key, string folder) =>
        OptionFile.Use(key.Source, key.Value, folder, path => new TlsPemFile(path).KeyFor(certificates, file.Value));
}
