using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Reads from compiled types which logic of other assemblies they call.</summary>
internal static class CallScanner
{
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Static
        | BindingFlags.Instance | BindingFlags.DeclaredOnly;

    private const byte TwoBytes = 0xFE;

    private static readonly Dictionary<short, OpCode> _codes = typeof(OpCodes).GetFields()
        .Select(field => (OpCode)field.GetValue(null)!).ToDictionary(code => code.Value);

    /// <summary>
    /// Returns the members of the namespaces that the types use and that contain logic, in sorted order. Members that
    /// only store, create or compare data do not count.
    /// </summary>
    public static IReadOnlyList<string> LogicUsed(IEnumerable<Type> types, string[] namespaces)
    {
        SortedSet<string> found = new(StringComparer.Ordinal);
        foreach (MethodBase method in types.SelectMany(MethodsOf))
        {
            foreach (MethodBase used in UsedBy(method).Where(used =>
                !IsData(used) && namespaces.Contains(used.DeclaringType?.Namespace)))
            {
                found.Add($"{used.DeclaringType!.Name}.{used.Name}");
            }
        }

        return [.. found];
    }

    private static IEnumerable<MethodBase> MethodsOf(Type type) =>
        type.GetMethods(Declared).Cast<MethodBase>().Concat(type.GetConstructors(Declared));

    private static bool IsData(MethodBase used) => used.IsConstructor || used.IsDefined(typeof(CompilerGeneratedAttribute));

    // Returns the methods that a method calls or passes on as delegates.
    private static IEnumerable<MethodBase> UsedBy(MethodBase method)
    {
        byte[] body = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        Type[] ofType = method.DeclaringType!.GetGenericArguments();
        Type[] ofMethod = method.IsGenericMethod ? method.GetGenericArguments() : [];
        int at = 0;
        while (at < body.Length)
        {
            bool isLong = body[at] == TwoBytes;
            OpCode code = _codes[isLong ? unchecked((short)((TwoBytes << 8) | body[at + 1])) : body[at]];
            at += isLong ? 2 : 1;
            if (code.OperandType is OperandType.InlineMethod
                && method.Module.ResolveMethod(BitConverter.ToInt32(body, at), ofType, ofMethod) is { } used)
            {
                yield return used;
            }

            at += SizeOf(code.OperandType, body, at);
        }
    }

    private static int SizeOf(OperandType operand, byte[] body, int at) => operand switch
    {
        OperandType.InlineNone => 0,
        OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
        OperandType.InlineVar => 2,
        OperandType.InlineI8 or OperandType.InlineR => 8,
        OperandType.InlineSwitch => 4 + (4 * BitConverter.ToInt32(body, at)),
        _ => 4,
    };
}
