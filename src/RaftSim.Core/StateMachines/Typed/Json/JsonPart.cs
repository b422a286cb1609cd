using System.Text.Json;

namespace RaftSim.Server;

/// <summary>A member's value, an item, or the value of a dictionary's entry, in JSON.</summary>
/// <param name="Value">The value.</param>
/// <param name="Shape">Its declared type.</param>
/// <param name="Member">Its member; <see langword="null"/> in a collection.</param>
internal readonly record struct JsonPart(JsonElement Value, TypeShape Shape, MemberShape? Member);
