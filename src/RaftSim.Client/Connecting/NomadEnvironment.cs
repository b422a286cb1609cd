namespace RaftSim.Client;

/// <summary>The environment variables of Nomad's clients.</summary>
internal static class NomadEnvironment
{
    public const string Address = "NOMAD_ADDR";
    public const string Token = "NOMAD_TOKEN";
    public const string Region = "NOMAD_REGION";
    public const string Namespace = "NOMAD_NAMESPACE";
    public const string HttpAuth = "NOMAD_HTTP_AUTH";
    public const string CaCert = "NOMAD_CACERT";
    public const string CaPath = "NOMAD_CAPATH";
    public const string ClientCert = "NOMAD_CLIENT_CERT";
    public const string ClientKey = "NOMAD_CLIENT_KEY";
    public const string ServerName = "NOMAD_TLS_SERVER_NAME";
    public const string SkipVerify = "NOMAD_SKIP_VERIFY";
}
