namespace RaftSim.Cli.Certificates;

/// <summary>
/// A certificate and its key as files of a folder: <c>NAME.pem</c> and <c>NAME-key.pem</c>, as Nomad names them.
/// </summary>
internal sealed record CertificateFiles(string Folder, string Name)
{
    /// <summary>The name of an authority's files.</summary>
    public const string Authority = "nomad-agent-ca";

    /// <summary>Returns the name of the files for a certificate.</summary>
    public static string NameOf(string role, string region) => $"{region}-{role}-nomad";

    /// <summary>The file with the certificate.</summary>
    public string Certificate => OptionFile.PathOf(Name + ".pem", Folder);

    /// <summary>The file with the key.</summary>
    public string Key => OptionFile.PathOf(Name + "-key.pem", Folder);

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

        // Only the owner may read the key, from the first moment.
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

    /// <summary>Reads the files of an authority.</summary>
    public CertificateAuthority OpenAuthority() =>
        CertificateAuthority.Open(new("--tls", Certificate), new("--tls", Key), Folder);
}
