using RaftSim.Autopilot;
using RaftSim.Http.Go;
using RaftSim.Server;

namespace RaftSim.Http.Bodies;

/// <summary>
/// Writes the body of <c>GET …/autopilot/explain</c>. Nomad does not have this endpoint, but the format is that of its ordinary
/// responses.
/// </summary>
internal static class AutopilotExplanationBody
{
    /// <summary>
    /// Returns the body. Keys are in alphabetical order, servers are ordered by id, events end with the newest, and
    /// lists are never <c>null</c>. <c>Notes</c>, <c>NonVoterReason</c>, <c>PendingSkip</c> and <c>RemovedServers</c> are left
    /// out if empty.
    /// </summary>
    public static byte[] Encode(AutopilotExplanationReply reply, PendingSkip? skip, bool pretty) =>
        NomadJson.Encode(pretty, json => Write(json, reply, skip));

    private static void Write(NomadJson json, AutopilotExplanationReply reply, PendingSkip? skip)
    {
        AutopilotExplanation explanation = reply.Explanation;
        json.BeginObject();
        List(json, "Events", explanation.Events, Encode);
        Time(json, "FirstStateTime", explanation.FirstStateTime);
        Time(json, "NextRound", explanation.NextRound);
        if (explanation.Notes.Count > 0)
        {
            json.Name("Notes");
            json.Array(explanation.Notes, note => json.Text(note));
        }

        PendingSkipBody.Write(json, skip);
        json.Text("Problem", explanation.Problem);
        if (reply.RemovedServers.Count > 0)
        {
            List(json, "RemovedServers", reply.RemovedServers, Encode);
        }

        List(json, "Servers", explanation.Servers, Encode);
        Time(json, "StateTime", explanation.StateTime);
        Time(json, "Time", explanation.Time);
        json.EndObject();
    }

    private static void Encode(NomadJson json, ServerExplanation server)
    {
        json.Text("Address", server.Address.ToString());
        json.Text("HealthReason", server.HealthReason);
        json.Bool("Healthy", server.Health.Healthy);
        json.Text("ID", server.Id.ToString());
        json.Text("Name", server.Name);
        if (server.NonVoterReason.Length > 0)
        {
            json.Text("NonVoterReason", server.NonVoterReason);
        }

        json.Text("Outlook", server.Outlook);
        Time(json, "StableSince", server.Health.StableSince);
        json.Text("State", StateText(server.State));
    }

    private static void Encode(NomadJson json, MembershipReason removed)
    {
        json.Text("Address", removed.Address.ToString());
        json.Text("Message", removed.Message);
        json.Text("Remedy", removed.Remedy);
    }

    private static void Encode(NomadJson json, PastAutopilotEvent pastEvent)
    {
        json.Text("ID", pastEvent.Server.ToString());
        json.Text("Kind", KindText(pastEvent.Kind));
        json.Text("Name", pastEvent.Name);
        json.Text("Text", pastEvent.Text);
        Time(json, "Time", pastEvent.Time);
    }

    private static void List<T>(NomadJson json, string name, IReadOnlyList<T> items, Action<NomadJson, T> encode)
    {
        json.Name(name);
        json.Array(items, item =>
        {
            json.BeginObject();
            encode(json, item);
            json.EndObject();
        });
    }

    private static void Time(NomadJson json, string name, WallTime time)
    {
        json.Name(name);
        if (time.IsNone)
        {
            json.Null();
        }
        else
        {
            json.Text(GoTime.Exact(time));
        }
    }

    internal static string StateText(RaftState state) => state switch
    {
        RaftState.Leader => "leader",
        RaftState.Voter => "voter",
        RaftState.NonVoter => "non-voter",
        RaftState.Staging => "staging",
        _ => "none",
    };

    internal static string KindText(AutopilotEventKind kind) => kind switch
    {
        AutopilotEventKind.Health => "health",
        AutopilotEventKind.Action => "action",
        _ => "refusal",
    };
}
