using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>An operation of an <see cref="IntegerModel"/>. The verb 'r' is a read.</summary>
internal readonly record struct IntegerOperation(char Verb, int Value, int Expected = 0, int? Result = null, string Object = "");

/// <summary>A sequential model whose state and results are integers.</summary>
internal abstract class IntegerModel(string verbs) : ISequentialModel<int, IntegerOperation>
{
    public string Verbs => verbs;

    public int Initial => 0;

    public abstract (int After, int Result) Apply(int state, IntegerOperation operation);

    public bool TryApply(int state, IntegerOperation operation, out int after)
    {
        (after, int result) = Apply(state, operation);
        return operation.Result is null || operation.Result == result;
    }

    public string ObjectOf(IntegerOperation operation) => operation.Object;

    // A check-and-set or a removal that is known to have failed is a read, too.
    public bool IsReadOnly(IntegerOperation operation) => operation is { Verb: 'r' } or { Verb: 'c' or 'd', Result: 0 };
}

/// <summary>A register: write, check-and-set and read.</summary>
internal sealed class RegisterModel() : IntegerModel("wcr")
{
    public override (int After, int Result) Apply(int state, IntegerOperation operation) => operation.Verb switch
    {
        'w' => (operation.Value, 1),
        'c' => state == operation.Expected ? (operation.Value, 1) : (state, 0),
        _ => (state, state),
    };
}

/// <summary>A counter: add -1, 0 or 1, reset to zero, and read.</summary>
internal sealed class CounterModel() : IntegerModel("azr")
{
    public override (int After, int Result) Apply(int state, IntegerOperation operation) => operation.Verb switch
    {
        'a' => (state + operation.Value - 1, state),
        'z' => (0, 1),
        _ => (state, state),
    };
}

/// <summary>A set, with one bit per element: add, delete and read all.</summary>
internal sealed class SetModel() : IntegerModel("adr")
{
    public override (int After, int Result) Apply(int state, IntegerOperation operation) => operation.Verb switch
    {
        'a' => (state | (1 << operation.Value), 1),
        'd' => (state & ~(1 << operation.Value), (state >> operation.Value) & 1),
        _ => (state, state),
    };
}

/// <summary>A queue, with one decimal digit per element: enqueue (ignored if three are queued), dequeue and peek.</summary>
internal sealed class QueueModel() : IntegerModel("edr")
{
    public override (int After, int Result) Apply(int state, IntegerOperation operation) => operation.Verb switch
    {
        'e' => (state + ((operation.Value + 1) * state switch { 0 => 1, < 10 => 10, < 100 => 100, _ => 0 }), 1),
        'd' => (state / 10, state % 10),
        _ => (state, state % 10),
    };
}

/// <summary>A model that does not declare its read-only operations. Counts how often it is applied.</summary>
internal sealed class UndeclaredModel(IntegerModel model) : ISequentialModel<int, IntegerOperation>
{
    public int Count { get; private set; }

    public int Initial => model.Initial;

    public bool TryApply(int state, IntegerOperation operation, out int after)
    {
        Count++;
        return model.TryApply(state, operation, out after);
    }
}

/// <summary>
/// An operation on a counter, with the number of commands that the caller was given. The number includes its own
/// command.
/// </summary>
internal readonly record struct TallyOperation(bool IsCommand, ulong? Count);

/// <summary>The sequential model of a counter of commands.</summary>
internal sealed class TallyModel : ISequentialModel<ulong, TallyOperation>
{
    public ulong Initial => 0;

    public bool TryApply(ulong state, TallyOperation operation, out ulong after)
    {
        after = operation.IsCommand ? state + 1 : state;
        return operation.Count is null || operation.Count == after;
    }

    public bool IsReadOnly(TallyOperation operation) => !operation.IsCommand;
}

/// <summary>
/// Checks linearizability directly by its definition: there must be a valid order of all completed operations and some
/// of the unknown ones.
/// </summary>
internal static class NaiveHistory
{
    /// <summary>Returns the position of the first operation, by return time, whose return no valid order gets past.</summary>
    public static int? Stuck(IntegerModel model, RecordedOperation<IntegerOperation>[] history)
    {
        int[] returns =
        [
            .. Enumerable.Range(0, history.Length).Where(i => history[i].ReturnedAt is not null)
                .OrderBy(i => (history[i].ReturnedAt, history[i].CalledAt)),
        ];
        int passed = MostReturnsPassed(model.Initial, 0);
        return passed < returns.Length ? returns[passed] : null;

        int MostReturnsPassed(int state, int linearized)
        {
            int most = returns.TakeWhile(i => (linearized >> i & 1) != 0).Count();
            long? firstReturn = most < returns.Length ? history[returns[most]].ReturnedAt : null;
            for (int i = 0; i < history.Length && most < returns.Length; i++)
            {
                if ((linearized >> i & 1) == 0 && history[i].CalledAt <= firstReturn
                    && model.TryApply(state, history[i].Operation, out int after))
                {
                    most = Math.Max(most, MostReturnsPassed(after, linearized | (1 << i)));
                }
            }

            return most;
        }
    }
}
