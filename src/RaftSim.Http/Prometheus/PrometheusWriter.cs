using System.Globalization;
using System.Text;

namespace RaftSim.Http;

/// <summary>Writes Prometheus's text format. Source: Prometheus, "Exposition formats".</summary>
internal sealed class PrometheusWriter
{
    private readonly StringBuilder _text = new();

    /// <summary>Returns the name in Prometheus for that of a metric or tag.</summary>
    public static string NameOf(string name) => name.Replace('.', '_');

    /// <summary>Formats a number. The bound of a bucket is a label, so its spelling must never change.</summary>
    public static string Format(double number) =>
        double.IsPositiveInfinity(number) ? "+Inf" : number.ToString("g", CultureInfo.InvariantCulture);

    /// <summary>Formats a label.</summary>
    public static string Label(string name, string value) => $"{NameOf(name)}=\"{string.Concat(value.Select(Escape))}\"";

    /// <summary>Begins a metric, whose samples must follow.</summary>
    public void Begin(string name, string type, string help) =>
        _text.Append(CultureInfo.InvariantCulture, $"# HELP {name} {help}\n# TYPE {name} {type}\n");

    /// <summary>Writes a sample with formatted labels.</summary>
    public void Sample(string name, double value, params ReadOnlySpan<string> labels)
    {
        _text.Append(name);
        if (!labels.IsEmpty)
        {
            _text.Append('{').AppendJoin(',', labels).Append('}');
        }

        _text.Append(' ').Append(Format(value)).Append('\n');
    }

    /// <summary>Writes a metric that has one sample.</summary>
    public void Metric(string name, string type, string help, double value)
    {
        Begin(name, type, help);
        Sample(name, value);
    }

    /// <summary>Returns the text.</summary>
    public byte[] ToUtf8() => Encoding.UTF8.GetBytes(_text.ToString());

    // The format has no escapes for other control characters, so their backslash is itself escaped.
    private static string Escape(char c) => c switch
    {
        '\\' or '"' => $"\\{c}",
        '\n' => "\\n",
        _ when char.IsControl(c) => string.Create(CultureInfo.InvariantCulture, $"\\\\u{(int)c:x4}"),
        _ => c.ToString(),
    };
}
