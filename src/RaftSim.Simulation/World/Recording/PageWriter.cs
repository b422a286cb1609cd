using System.Globalization;
using System.Reflection;

namespace RaftSim.Simulation.Recording;

/// <summary>Renders the HTML timeline: fills the template (the embedded resources under Page) with a record's data.</summary>
internal static class PageWriter
{
    private const string ResourcePrefix = "RaftSim.Simulation.Recording.Page.";

    // The order matters: each file uses only those before it, and the last one starts the page.
    private static readonly string[] _scripts =
    [
        "data.js", "text.js", "lanes.js", "cluster.js", "entry.js", "events.js", "view.js", "canvas.js", "draw.js", "messages.js",
        "hit.js", "list.js", "main.js",
    ];

    /// <summary>Writes one self-contained page, with an optional report above the timeline.</summary>
    public static void Write(RunRecord record, TextWriter writer, PageFrame? frame = null)
    {
        string seed = record.World.Seed.ToString(CultureInfo.InvariantCulture);
        frame ??= new($"RaftSim seed {seed}", "", $"Seed {seed}");
        string template = Read("timeline.html");
        while (template.IndexOf("{{", StringComparison.Ordinal) is int start and >= 0)
        {
            int end = template.IndexOf("}}", start, StringComparison.Ordinal);
            writer.Write(template.AsSpan(0, start));
            Fill(template[(start + 2)..end], record, writer, frame);
            template = template[(end + 2)..];
        }

        writer.Write(template);
    }

    private static void Fill(string placeholder, RunRecord record, TextWriter writer, PageFrame frame)
    {
        switch (placeholder)
        {
            case "title":
                writer.Write(frame.Title);
                break;
            case "report":
                writer.Write(frame.Report);
                break;
            case "heading":
                writer.Write(frame.Heading);
                break;
            case "style":
                writer.Write(Read("timeline.css"));
                break;
            case "data":
                record.WriteJson(writer);
                break;
            case "script":
                foreach (string file in _scripts)
                {
                    writer.Write(Read(file));
                }

                break;
            default:
                throw new InvariantException($"the page has no placeholder named {placeholder}");
        }
    }

    private static string Read(string file)
    {
        using Stream stream = Assembly.GetExecutingAssembly().GetManifestResourceStream(ResourcePrefix + file)
            ?? throw new InvariantException($"the page lacks {file}");
        using StreamReader reader = new(stream);
        return reader.ReadToEnd();
    }
}
