using System.Globalization;
using RaftSim.Cli.Output;
using RaftSim.Http.Verdict;

namespace RaftSim.Cli.Commands.Status;

/// <summary>Lays out the servers. If there are too many, similar ones share a row: first the healthy ones, then all.</summary>
internal static class StatusTable
{
    private const int VersionWidth = 20;

    private static readonly string[] _headers =
        ["Server", "Role", "Version", "Health", "Lag", "Contact", "Zone", "Upgrade", "CodeVersion"];

    /// <summary>Returns the header and one row for each server, with all columns.</summary>
    public static string[][] Full(IReadOnlyList<StatusServer> servers) =>
    [
        [_headers[0], .. InUse(_headers[1..], servers), "Address", "ID"],
        .. servers.Select(one => (string[])[one.Name, .. InUse(Cells([one]), servers), one.Label.Address, one.Label.Id]),
    ];

    /// <summary>
    /// Returns the header and rows that fit the given size. A shared row shows the worst values of its servers.
    /// </summary>
    public static string[][] Fit(IReadOnlyList<StatusServer> servers, int width, int height)
    {
        StatusServer[][] groups = Group(servers, height - 1);
        string[][] cells = [.. groups.Select(Cells).Prepend(_headers[1..]).Select(row => InUse(row, servers))];
        int PaddedWidth(int column) => cells.Max(row => row[column].Length) + 2;
        int space = Math.Max(_headers[0].Length, width - Enumerable.Range(0, cells[0].Length).Sum(PaddedWidth));
        IEnumerable<string> names = groups.Select(group => Elide(StatusServer.NamesOf(group, space), space)).Prepend(_headers[0]);
        return [.. names.Zip(cells, static (name, rest) => (string[])[name, .. rest])];
    }

    // The last three columns appear only if a server has a value in them.
    private static string[] InUse(string[] row, IReadOnlyList<StatusServer> servers) =>
    [
        .. row[..^3],
        .. servers.Any(static server => server.Zone.Length > 0) ? row[^3..^2] : [],
        .. servers.Any(static server => server.UpgradeVersion.Length > 0) ? row[^2..^1] : [],
        .. servers.Any(static server => server.CodeVersion is not null) ? row[^1..] : [],
    ];

    private static StatusServer[][] Group(IReadOnlyList<StatusServer> servers, int rows)
    {
        Func<StatusServer, object>[] keys =
        [
            static server => server,
            static one =>
                one.IsFailing ? one : (one.Role, one.Version, one.CodeVersion, one.Health, one.UpgradeVersion, one.Zone),
            static one => one.IsFailing ? one : (one.Role, one.Version, one.CodeVersion, one.Health, one.UpgradeVersion),
            static server => (server.Role, server.Version, server.CodeVersion, server.Health),
            static server => (server.Role is StatusRole.Leader, server.Health),
            static server => (server.Role is StatusRole.Leader, server.IsFailing),
        ];
        StatusServer[][] LayoutBy(Func<StatusServer, object> key) => [.. servers.GroupBy(key).Select(one => one.ToArray())];
        StatusServer[][][] layouts = [.. keys.Select(LayoutBy)];
        return layouts.FirstOrDefault(layout => layout.Length <= rows, layouts[^1]);
    }

    private static string[] Cells(StatusServer[] group)
    {
        return
        [
            Common(static server => server.Role.ToWord()), Common(static server => server.Version),
            Common(static server => server.Health.ToWord()),
            group.Max(static server => server.Lag)?.ToString(CultureInfo.InvariantCulture) ?? "-",
            group.Max(static server => server.LastContact) is { } contact ? Rounded(contact) : "-",
            Common(static server => server.Zone), Common(static server => server.UpgradeVersion),
            Common(static server => CodeVersionText.Of(server.CodeVersion)),
        ];

        string Common(Func<StatusServer, string> cell) => group.Select(cell).Distinct(StringComparer.Ordinal).ToArray() switch
        {
            [""] => "-",
            [var one] => Elide(one, VersionWidth),
            _ => "various",
        };
    }

    private static string Rounded(Duration time)
    {
        long unit = time < Duration.Seconds(10) ? 1_000_000 : 1_000_000_000;
        return new Duration(time.Nanos / unit * unit).ToString();
    }

    // Elides the middle, because the names in a cluster differ at the beginning or the end.
    private static string Elide(string text, int width)
    {
        string plain = PlainText.EscapeCell(text);
        int head = width / 2;
        int tail = (width - 1) / 2;
        return plain.Length > width ? $"{plain[..head]}…{plain[^tail..]}" : plain;
    }
}
