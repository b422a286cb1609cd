using System.CommandLine;
using System.Globalization;
using RaftSim.Cli.Api;
using RaftSim.Cli.Output;
using RaftSim.Http;
using RaftSim.Runtime;

namespace RaftSim.Cli.Commands;

/// <summary>
/// <c>raftsim operator snapshot</c>: saves and restores archives of the replicated state. Its output matches Nomad's commands.
/// </summary>
internal static class SnapshotCommands
{
    private const string Path = "/v1/operator/snapshot";
    private const string SaveErrorPrefix = "Failed to get snapshot file: ";
    private const string RestoreErrorPrefix = "Failed to get restore snapshot: ";
    private static readonly Option<bool> _stale = ApiOptions.Flag(
        "stale", "Saves the state of the server at --address, even without a leader. It may lack acknowledged writes.");

    private static readonly Option<bool> _redact = ApiOptions.Flag("redact", "Has no effect: the state contains no keys.");

    private static readonly Argument<string[]> _file = new("file")
    {
        Description = "The archive: one file. For save it must not exist yet, and the default is nomad-state-DATE-TIME.snap.",
        Arity = ArgumentArity.ZeroOrMore,
        HelpName = "FILE",
    };

    /// <summary>Creates the commands.</summary>
    public static Command Create(Terminal terminal)
    {
        Command save = ApiOptions.AddTo(new Command("save", "Saves the replicated state of a cluster to a file.")
        {
            _file, _stale, _redact,
        });
        save.SetAction((parsed, cancellation) => SaveAsync(parsed, terminal, cancellation));
        Command restore = ApiOptions.AddTo(new Command("restore", "Replaces the replicated state of a cluster with a saved one.")
        {
            _file,
        });
        restore.SetAction((parsed, cancellation) => RestoreAsync(parsed, terminal, cancellation));
        return new Command("snapshot", "Saves and restores the replicated state.")
        {
            save, restore, SnapshotInspection.Create(_file, terminal),
        };
    }

    /// <summary>Returns the file path; requires exactly one argument.</summary>
    public static string FileOf(ParseResult parsed, Terminal terminal) => parsed.GetValue(_file) is [var file]
        ? OptionFile.PathOf(file, terminal.CurrentDirectory)
        : throw UsageException.Verbatim("This command takes one argument: <filename>");

    /// <summary>Saves an archive from a client's current server to a new file, which appears only when it is complete.</summary>
    public static async Task SaveToAsync(
        string file, OperatorClient client, bool isStale, Terminal terminal, CancellationToken cancellation)
    {
        // Each save has its own, or one of two that overlap could publish the other's part. Backup scripts delete *.snap.tmp.
        string tempFile = System.IO.Path.ChangeExtension(file, $"{Guid.NewGuid():N}.snap.tmp");
        bool isComplete = false;
        try
        {
            await using (FileStream target = PrivateFiles.Create(tempFile))
            {
                using TransferProgress progress = new(terminal);
                SnapshotDownload download = new(target, client.Address, terminal, progress);
                await client.TransferAsync(
                    Path + (isStale ? "?stale" : ""), null, SaveErrorPrefix,
                    response => download.ReceiveAsync(response, cancellation), cancellation);
            }

            File.Move(tempFile, file, overwrite: false);
            FileSync.SyncDirectoryIfSupported(System.IO.Path.GetDirectoryName(file)!);
            isComplete = true;
        }
        finally
        {
            if (!isComplete)
            {
                File.Delete(tempFile);
            }
        }
    }

    private static async Task<int> SaveAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellation)
    {
        string[] files = parsed.GetValue(_file) ?? [];
        if (files.Length > 1)
        {
            throw UsageException.Verbatim("This command takes either no arguments or one: <filename>");
        }

        string name = files.Length == 1 ? files[0] : DefaultName(terminal.Time.GetLocalNow());
        string file = OptionFile.PathOf(name, terminal.CurrentDirectory);
        if (System.IO.Path.Exists(file))
        {
            throw UsageException.Verbatim($"Destination file already exists: \"{name}\"");
        }

        using OperatorClient client = ApiOptions.Connect(parsed, terminal);
        await client.ChooseServerAsync(SaveErrorPrefix, cancellation);
        await SaveToAsync(file, client, parsed.GetValue(_stale), ApiOptions.Output(parsed, terminal), cancellation);
        terminal.Out.WriteOneLine($"State file written to {name}");
        return 0;
    }

    // Like Nomad, does not zero-pad the day.
    private static string DefaultName(DateTimeOffset now) => string.Create(
        CultureInfo.InvariantCulture, $"nomad-state-{now:yyyyMM}{now.Day}-{now.ToUnixTimeSeconds()}.snap");

    private static async Task<int> RestoreAsync(ParseResult parsed, Terminal terminal, CancellationToken cancellation)
    {
        using OperatorClient client = ApiOptions.Connect(parsed, terminal);
        await client.ChooseServerAsync(RestoreErrorPrefix, cancellation);
        await using FileStream archive = Open(FileOf(parsed, terminal));
        RestoreReport? report = null;
        using (TransferProgress progress = new(ApiOptions.Output(parsed, terminal)))
        {
            await client.TransferAsync(Path, progress.Track("Uploading", archive), RestoreErrorPrefix, async response =>
            {
                ArchiveFrames frames = new(await response.Content.ReadAsStreamAsync(cancellation));
                string? failure = await frames.ReadAsync(
                    onPart: null, (sent, total) => progress.Report("Restoring", sent, total), cancellation);
                report = RestoreReport.Decode(frames.RestoreReport.Span);
                return failure;
            }, cancellation);
        }

        terminal.Out.WriteLine("Snapshot Restored");
        if (report is not null)
        {
            Print(report, terminal.Error);
        }

        return 0;
    }

    // Scripts compare the standard output with Nomad's, so this goes to the other stream.
    private static void Print(RestoreReport report, TextWriter output)
    {
        if (report.DroppedTokens.Count > 0)
        {
            output.WriteLine("The restore has dropped these tokens, and a second restore cannot return them. "
                + "Create those again that you still need:");
            Columns.Print(output, "  ",
            [
                ["Accessor ID", "Name", "Type", "Policies"],
                .. report.DroppedTokens.Select(static string[] (token) =>
                    [token.AccessorID, token.Name, token.Type, string.Join(',', token.Policies)]),
            ]);
        }

        if (report.Warning is { } warning)
        {
            output.WriteOneLine($"warning: {warning}");
        }
    }

    /// <summary>Opens an archive.</summary>
    public static FileStream Open(string file)
    {
        try
        {
            return File.OpenRead(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw UsageException.Verbatim($"Error opening snapshot file: {e.Message}");
        }
    }
}
