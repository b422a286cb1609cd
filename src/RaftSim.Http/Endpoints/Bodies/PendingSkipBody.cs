using RaftSim.Server;

namespace RaftSim.Http.Bodies;

/// <summary>Writes the property <c>PendingSkip</c>, which Nomad does not have.</summary>
internal static class PendingSkipBody
{
    /// <summary>Writes the property, unless no skip is pending.</summary>
    public static void Write(NomadJson json, PendingSkip? skip)
    {
        if (skip is null)
        {
            return;
        }

        json.Name("PendingSkip");
        json.BeginObject();
        json.Text("Message", skip.Message);
        json.Text("Remedy", skip.Remedy);
        json.Name("Waiting");
        json.Array(skip.Waiting, server => json.Text(server.ToString()));
        json.EndObject();
    }
}
