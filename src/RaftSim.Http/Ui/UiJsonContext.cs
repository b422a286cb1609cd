using System.Text.Json.Serialization;
using RaftSim.Http.Control;

namespace RaftSim.Http.Ui;

/// <summary>The permissions of the web UI's user. <c>Variables</c> is the root of the variables API, or empty.</summary>
internal sealed record AccessView(
    bool NeedsToken, bool MayConfigure, bool MayManage, bool MayJoin, bool HasLab, string Variables);

/// <summary>Whether the user may create any variable, and the user's permissions on the requested one.</summary>
internal sealed record PermissionsView(bool MayCreate, bool MayRead, bool MayWrite, bool MayDestroy);

/// <summary>The history of the last hour.</summary>
internal sealed record HistoryView(IReadOnlyList<HistoryState> States, IReadOnlyList<HistoryEvent> Events);

/// <summary>Source-generated JSON serialization for the web UI.</summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(AccessView))]
[JsonSerializable(typeof(ClusterOverview))]
[JsonSerializable(typeof(HistoryView))]
[JsonSerializable(typeof(PermissionsView))]
[JsonSerializable(typeof(ControlBody))]
internal sealed partial class UiJsonContext : JsonSerializerContext;
