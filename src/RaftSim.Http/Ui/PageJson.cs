using System.Text.Json.Serialization;
using RaftSim.Http.Lab;

namespace RaftSim.Http.Ui;

/// <summary>What the visitor of the page may do.</summary>
internal sealed record AccessView(bool NeedsToken, bool MayConfigure, bool MayManage, bool HasLab);

/// <summary>The last hour.</summary>
internal sealed record PastView(IReadOnlyList<PastState> States, IReadOnlyList<PastEvent> Events);

/// <summary>Reads and writes the JSON of the page without reflection.</summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(AccessView))]
[JsonSerializable(typeof(ClusterView))]
[JsonSerializable(typeof(PastView))]
[JsonSerializable(typeof(LabBody))]
internal sealed partial class PageJson : JsonSerializerContext;
