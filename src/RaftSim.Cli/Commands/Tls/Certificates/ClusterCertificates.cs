using RaftSim.Runtime;

namespace RaftSim.Cli.Certificates;

/// <summary>Generates the certificates of <c>raftsim cluster --tls</c>, which all its servers share.</summary>
internal static class ClusterCertificates
{
    private const int Days = 3_650;

    /// <summary>Returns TLS options for the certificate files in a directory, generating any that are missing.</summary>
    public static TlsOptions Make(string folder, string region, DateTimeOffset now)
    {
        PrivateFiles.CreateFolder(folder);
        CertificateFiles authority = new(folder, CertificateFiles.Authority);
        if (!File.Exists(authority.Certificate))
        {
            authority.Write(CertificateAuthority.Create("raftsim cluster", Days, now));
        }

        CertificateFiles server = new(folder, CertificateFiles.NameOf("server", region));
        if (!File.Exists(server.Certificate))
        {
            using CertificateAuthority signer = authority.OpenAuthority();
            server.Write(signer.Issue("server", region, [], [], Days, now));
        }

        return new() { CaFile = authority.Certificate, CertFile = server.Certificate, KeyFile = server.Key };
    }
}
