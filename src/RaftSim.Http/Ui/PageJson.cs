using System.Text.Json.Serialization;
using RaftSim.Http.Lab;

namespace RaftSim.Http.Ui;

/// <summary>What the visitor of the page may do. <c>Variables</c> is the root of their API, or empty.</summary>
internal sealed record AccessView(bool NeedsToken, bool MayConfigure, bool MayManage, bool HasLab, string Variables);

/// <summary>Whether the visitor may create any variable, and what it may do with the one that it has asked about.</summary>
internal sealed record RightsView(bool MayCreate, bool MayRead, bool MayWrite, bool MayDestroy);

/// <summary>The last hour.</summary>
internal sealed record PastView(IReadOnlyList<PastState> States, IReadOnlyList<PastEvent> Events);

/// <summary>Reads and writes the JSON of the page without reflection.</summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(AccessView))]
[JsonSerializable(typeof(ClusterView))]
[JsonSerializable(typeof(PastView))]
[JsonSerializable(typeof(RightsView))]
[JsonSerializable(typeof(LabBody))]
internal sealed partial class PageJson : JsonSerializerContext;
