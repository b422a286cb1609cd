using System.Collections;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftSim.Server;

/// <summary>
/// Decides whether a value is read with repairs. A program may make up for System.Text.Json by itself, in a constructor, a
/// setter, a callback or Load, and a second repair would duplicate items or reverse a stack again. So the value is read both
/// ways and serialized again. The plain reading wins if it gives the same bytes, or more of what was stored.
/// </summary>
internal static class RepairTrial
{
    private const int JsonDepthMax = 1_000;

    /// <summary>Whether reading a type runs code of the user that could repair it.</summary>
    public static bool IsNeeded(TypeShape root) => root.Reachable(member => member.IsLoaded)
        .Exists(shape => JsonReadOptions.HasRepairs(shape) && MayRepair(shape));

    /// <summary>A contract modifier for the trial. A computed member may read a clock, and all servers must agree.</summary>
    public static void RemoveUnloadedMembers(JsonTypeInfo info, TypeShapes shapes)
    {
        foreach (JsonPropertyInfo property in info.Properties.ToArray())
        {
            if (shapes.Find(info.Type)?.MemberOf(property) is { IsLoaded: false })
            {
                info.Properties.Remove(property);
            }
        }
    }

    /// <summary>Returns the better reading, which is also the last one that was run.</summary>
    /// <typeparam name="T">The type of the value.</typeparam>
    public static T Read<T>(ReadOnlyMemory<byte> stored, Func<T> plain, Func<T> repaired, Func<T, ReadOnlyMemory<byte>> write)
    {
        ReadOnlyMemory<byte> plainBytes;
        try
        {
            T plainValue = plain();
            plainBytes = write(plainValue);
            if (plainBytes.Span.SequenceEqual(stored.Span))
            {
                return plainValue;
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The user's code may reject an incomplete object. Malformed input fails again.
            return repaired();
        }

        T value = repaired();
        return IsCloser(() => write(value), plainBytes, stored) ? value : plain();
    }

    private static bool MayRepair(TypeShape shape) =>
        shape.Info.OnDeserialized is not null || shape.Members.Any(member => member.IsLoaded && MayRepair(shape, member));

    // An initializer may build a constant that JSON describes only in part.
    private static bool MayRepair(TypeShape owner, MemberShape member) =>
        !member.HasPlainAccessors || member.HasConverter || member.IsArgument
        || (member.Role != MemberRole.Settable && !IsScalarOrEmpty(member.GetInitialValue(owner.Prototype)));

    private static bool IsScalarOrEmpty(object? value) =>
        value is null or IComparable || (value is not ValueType && value is ICollection { Count: 0 });

    private static bool IsCloser(Func<ReadOnlyMemory<byte>> write, ReadOnlyMemory<byte> plain, ReadOnlyMemory<byte> stored)
    {
        try
        {
            ReadOnlyMemory<byte> repaired = write();
            if (repaired.Span.SequenceEqual(stored.Span))
            {
                return true;
            }

            if (repaired.Span.SequenceEqual(plain.Span))
            {
                return false;
            }

            // Hash order may differ from the stored one, so order only breaks a tie.
            int gain = Gain(stored, plain, repaired, isOrdered: false);
            if (gain == 0)
            {
                gain = Gain(stored, plain, repaired, isOrdered: true);
            }

            // A client may spell names or numbers in another way, so that nothing which the repairs have read matches.
            return gain >= 0;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // There is no JSON to compare, and the plain reading is known to differ.
            return true;
        }
    }

    private static int Gain(
        ReadOnlyMemory<byte> stored, ReadOnlyMemory<byte> plain, ReadOnlyMemory<byte> repaired, bool isOrdered)
    {
        List<ulong> wanted = HashesOf(stored, isOrdered);
        return CountCommon(wanted, HashesOf(repaired, isOrdered)) - CountCommon(wanted, HashesOf(plain, isOrdered));
    }

    private static int CountCommon(List<ulong> wanted, List<ulong> found)
    {
        int common = 0;
        int next = 0;
        foreach (ulong hash in wanted)
        {
            while (next < found.Count && found[next] < hash)
            {
                next++;
            }

            if (next < found.Count && found[next] == hash)
            {
                common++;
                next++;
            }
        }

        return common;
    }

    // Returns a sorted hash for each node: of its path, and its value or its number of children.
    private static List<ulong> HashesOf(ReadOnlyMemory<byte> json, bool isOrdered)
    {
        using JsonDocument document = JsonDocument.Parse(json, new() { MaxDepth = JsonDepthMax });
        List<ulong> hashes = [];
        Add(document.RootElement, path: 0);
        hashes.Sort();
        return hashes;

        void Add(JsonElement node, ulong path)
        {
            ulong children = 0;
            if (node.ValueKind == JsonValueKind.Object)
            {
                foreach (JsonProperty property in node.EnumerateObject())
                {
                    Add(property.Value, Digest.Of(Encoding.UTF8.GetBytes(property.Name), path));
                    children++;
                }
            }
            else if (node.ValueKind == JsonValueKind.Array)
            {
                foreach (JsonElement item in node.EnumerateArray())
                {
                    Add(item, Prng.Hash(path, isOrdered ? children : 0));
                    children++;
                }
            }
            else
            {
                path = Digest.Of(Encoding.UTF8.GetBytes(node.ToString()), path);
            }

            hashes.Add(Prng.Hash(path, children));
        }
    }
}
