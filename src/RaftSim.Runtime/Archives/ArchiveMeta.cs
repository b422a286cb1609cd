using System.Globalization;
using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary><c>meta.json</c>, which describes the content of an archive. Names and ID are those of Nomad.</summary>
/// <param name="Version">The version of Nomad's structure: 1.</param>
/// <param name="ID">Term, index and time, the time in milliseconds since 1970.</param>
/// <param name="Index">The index of the last entry that the state includes.</param>
/// <param name="Term">The term of that entry.</param>
/// <param name="Size">Bytes of <c>state.bin</c>.</param>
/// <param name="StateMachine">The <see cref="IStateMachine.SnapshotName"/>.</param>
/// <param name="Format">The format of the archive. Format 1 archives omit this field.</param>
internal sealed record ArchiveMeta(
    int Version, string ID, ulong Index, ulong Term, long Size, string StateMachine, int Format = 1)
{
    /// <summary>The time when the state was saved; <see langword="null"/> if the ID does not contain it.</summary>
    [JsonIgnore]
    public DateTimeOffset? Created => ID.Split('-') is [_, _, string time] ? ParseUnixMilliseconds(time) : null;

    /// <summary>The sizes of the state's sections; set when an archive is read.</summary>
    [JsonIgnore]
    public ArchiveContents Contents { get; init; }

    /// <summary>Creates the metadata for a saved state.</summary>
    public static ArchiveMeta Of(in LogPosition last, string stateMachine, long size, DateTimeOffset now) => new(
        ArchiveFormat.Version,
        string.Create(CultureInfo.InvariantCulture, $"{last.Term}-{last.Index}-{now.ToUnixTimeMilliseconds()}"),
        last.Index.Value,
        last.Term.Value,
        size,
        stateMachine,
        ArchiveFormat.Format);

    private static DateTimeOffset? ParseUnixMilliseconds(string text)
    {
        bool isValid = long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long ms)
            && ms <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();
        return isValid ? DateTimeOffset.FromUnixTimeMilliseconds(ms) : null;
    }
}

/// <summary>Reads and writes <c>meta.json</c> without reflection.</summary>
[JsonSerializable(typeof(ArchiveMeta))]
internal sealed partial class ArchiveJson : JsonSerializerContext;
