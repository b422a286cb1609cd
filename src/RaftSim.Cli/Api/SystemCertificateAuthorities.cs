using System.Runtime.InteropServices;
using System.Security.Cryptography.X509Certificates;
using RaftSim.Client;

namespace RaftSim.Cli.Api;

/// <summary>
/// The system's certificate authorities. On Linux, .NET parses all of them before it verifies its first certificate, even against
/// other CAs. That takes longer than all the rest of a client command.
/// </summary>
internal static partial class SystemCertificateAuthorities
{
    // OpenSSL's variables are the only way to name other files, and .NET's own copy of the environment does not reach it.
    private static readonly string[] _locations = ["SSL_CERT_FILE", "SSL_CERT_DIR"];

    /// <summary>
    /// Lets .NET load an empty list in their place, if the environment names the only CAs that a client trusts. Call it before
    /// any thread is started, because the C library's environment is not thread-safe.
    /// </summary>
    public static void SkipIfUnused()
    {
        if (!OperatingSystem.IsLinux() || !(IsSet(NomadEnvironment.CaCert) || IsSet(NomadEnvironment.CaPath)))
        {
            return;
        }

        (string Name, string? Value)[] saved = [.. _locations.Select(name => (name, Environment.GetEnvironmentVariable(name)))];
        Array.ForEach(_locations, name => Set(name, "/dev/null"));
        using (X509Store store = new(StoreName.Root, StoreLocation.LocalMachine, OpenFlags.ReadOnly))
        {
            _ = store.Certificates;
        }

        // Child processes inherit the variables.
        Array.ForEach(saved, variable => Set(variable.Name, variable.Value));
    }

    private static bool IsSet(string variable) => Environment.GetEnvironmentVariable(variable) is { Length: > 0 };

    private static void Set(string name, string? value) => _ = value is null ? UnsetEnv(name) : SetEnv(name, value, overwrite: 1);

    [LibraryImport("libc", EntryPoint = "setenv", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int SetEnv(string name, string value, int overwrite);

    [LibraryImport("libc", EntryPoint = "unsetenv", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int UnsetEnv(string name);
}
