namespace RaftSim.Cli.Certificates;

/// <summary>A certificate and its key in a directory: <c>NAME.pem</c> and <c>NAME-key.pem</c>, as Nomad names them.</summary>
internal sealed record CertificateFiles(string DirectoryPath, string Name)
{
    /// <summary>The base name of the CA's files.</summary>
    public const string CaName = "nomad-agent-ca";

    /// <summary>Returns the base name of a certificate's files.</summary>
    public static string NameOf(string role, string region) => $"{region}-{role}-nomad";

    /// <summary>The file with the certificate.</summary>
    public string Certificate => OptionFile.PathOf(Name + ".pem", DirectoryPath);

    /// <summary>The file with the key.</summary>
    public string Key => OptionFile.PathOf(Name + "-key.pem", DirectoryPath);

    /// <summary>Writes both files. Throws <see cref="UsageException"/> if one of them exists.</summary>
    public void Write(CertificatePair pair)
    {
        foreach (string file in (string[])[Certificate, Key])
        {
            if (File.Exists(file))
            {
                throw new UsageException($"{file}: already exists and will not be overwritten");
            }
        }

        // Create the key file with owner-only permissions, so that it is never readable by others.
        FileStreamOptions options = new() { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        using (StreamWriter key = new(Key, options))
        {
            key.Write(pair.Key);
        }

        File.WriteAllText(Certificate, pair.Certificate);
    }

    /// <summary>Loads these files as a CA.</summary>
    public CertificateAuthority OpenCa() =>
        CertificateAuthority.Open(new("--tls", Certificate), new("--tls", Key), DirectoryPath);
}
