using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using RaftSim.Cli.Output;
using RaftSim.Server;

namespace RaftSim.Cli.Commands.Evaluation;

/// <summary>
/// <c>raftsim autopilot evaluate</c>: writes one output line for each input line, so that it works in a pipeline.
/// </summary>
internal static class EvaluationRun
{
    // Rejects duplicate properties, because it would be ambiguous which value applies.
    private static readonly JsonDocumentOptions _strict = new() { AllowDuplicateProperties = false };

    private static readonly JsonWriterOptions _writerOptions = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Evaluates every line. An invalid line yields an error object, and the exit code is then 1.</summary>
    public static async Task<int> RunAsync(string? name, string? file, Terminal terminal)
    {
        EvaluationTable table = EvaluationTable.Find(name);
        using StreamReader? opened = file is null ? null : Open(file, terminal.CurrentDirectory);
        string source = file is null ? "the standard input" : $"--input \"{file}\"";
        long lineNumber = 0;
        int exitCode = 0;
        foreach (string line in InputText.ReadLines(opened ?? terminal.In, source))
        {
            lineNumber++;
            if (string.IsNullOrWhiteSpace(line))
            {
                continue;
            }

            LineResult result = EvaluateLine(table, line, lineNumber);
            await terminal.Out.WriteLineAsync(result.Json);
            await terminal.Out.FlushAsync();
            if (result.Diagnostic.Length > 0)
            {
                await terminal.Error.WriteLineAsync(PlainText.EscapeCell(result.Diagnostic));
            }

            if (result.IsError)
            {
                exitCode = 1;
            }
        }

        return exitCode;
    }

    private static LineResult EvaluateLine(EvaluationTable table, string line, long lineNumber)
    {
        try
        {
            using JsonDocument document = Parse(line);
            string note = "";
            string result = Write(json => note = table.Evaluate(new JsonInput(document.RootElement), json));
            return new(result, note.Length > 0 ? $"note: line {lineNumber}: {note}" : "", IsError: false);
        }
        catch (UsageException e)
        {
            string problem = $"line {lineNumber}: {e.Message.ReplaceLineEndings(" ")}";
            return new(Write(json => WriteError(json, problem)), $"error: {problem}", IsError: true);
        }
    }

    private static string Write(Action<Utf8JsonWriter> write)
    {
        using MemoryStream bytes = new();
        using (Utf8JsonWriter json = new(bytes, _writerOptions))
        {
            write(json);
        }

        return Encoding.UTF8.GetString(bytes.ToArray());
    }

    private static void WriteError(Utf8JsonWriter json, string problem)
    {
        json.WriteStartObject();
        json.WriteString("error", problem);
        json.WriteEndObject();
    }

    // An escape in a property name may encode a lone surrogate, for which the parser throws InvalidOperationException.
    private static JsonDocument Parse(string line)
    {
        try
        {
            return JsonDocument.Parse(line, _strict);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new UsageException($"{GoText.Quote(JsonInput.Truncate(line.Trim()))}: must be JSON: {Reason(e)}", e);
        }
    }

    // Removes the framework's line number: every line is parsed separately, so the number is always the same.
    private static string Reason(Exception e)
    {
        int suffixStart = e.Message.IndexOf(" LineNumber: ", StringComparison.Ordinal);
        string reason = (suffixStart < 0 ? e.Message : e.Message[..suffixStart]).TrimEnd('.');
        return e is JsonException { BytePositionInLine: { } position } ? $"{reason} (byte {position + 1})" : reason;
    }

    private static StreamReader Open(string file, string directory)
    {
        try
        {
            return File.OpenText(OptionFile.PathOf(file, directory));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new UsageException($"--input \"{file}\": cannot be read: {e.Message}", e);
        }
    }
    // Json goes to stdout. Diagnostic goes to stderr, and is empty if there is nothing to report.
    private readonly record struct LineResult(string Json, string Diagnostic, bool IsError);
}
