namespace RaftSim.Cli.Output;

/// <summary>The addresses of one server.</summary>
internal sealed record AddressRow(string Name, string Http, string Raft, string Data);

/// <summary>Prints the addresses of servers.</summary>
internal static class AddressTable
{
    private static readonly string[] _headers = ["Server", "HTTP", "Raft", "Data"];

    /// <summary>Prints a table to a terminal, or plain columns to any other output.</summary>
    public static void Print(Terminal terminal, IReadOnlyList<AddressRow> rows) =>
        TextTable.Print(terminal, _headers, [.. rows.Select(row => new[] { row.Name, row.Http, row.Raft, row.Data })]);
}
