using System.Text.Json;

namespace RaftSim.Simulation.Recording;

/// <summary>Writes one field of many items as a JSON array, which is far shorter than an object for each item.</summary>
internal static class JsonColumns
{
    /// <summary>Writes one number of each item.</summary>
    /// <typeparam name="T">The type of the items.</typeparam>
    public static void WriteColumn<T>(this Utf8JsonWriter json, string name, IEnumerable<T> items, Func<T, long> valueOf)
    {
        json.WriteStartArray(name);
        foreach (T item in items)
        {
            json.WriteNumberValue(valueOf(item));
        }

        json.WriteEndArray();
    }

    /// <summary>Writes a delta-encoded column: each number as its difference from the previous one.</summary>
    /// <typeparam name="T">The type of the items.</typeparam>
    public static void WriteDeltas<T>(this Utf8JsonWriter json, string name, IEnumerable<T> items, Func<T, long> valueOf)
    {
        long previous = 0;
        json.WriteColumn(name, items, item =>
        {
            long value = valueOf(item);
            long delta = value - previous;
            previous = value;
            return delta;
        });
    }
}
