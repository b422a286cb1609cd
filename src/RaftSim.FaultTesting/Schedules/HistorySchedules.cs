using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>
/// Builds small schedules from the operations of a failed run. Removing steps blindly needs hundreds of long runs, because
/// each removal changes the timing.
/// </summary>
internal static class HistorySchedules
{
    private const int RacesMax = 4;

    private static readonly int[] _lengths = [4, 12, int.MaxValue];

    /// <summary>Returns the steps of each candidate, the smallest first.</summary>
    public static IEnumerable<FaultStep[]> Of(ScheduleFailure failure) =>
        failure.Cause is CheckFailedException { History: { } illegal }
            ? Of(failure.Schedule, illegal.Value)
            : InLogOrder(failure.Operations);

    // One client repeats what the state machine has seen, and then what was in flight.
    private static FaultStep[][] InLogOrder(IEnumerable<Operation> operations)
    {
        FaultStep[] steps =
        [
            .. from operation in operations
               where operation.Entry.Step is not null
               let index = operation.GetAttempts().Min(IndexOf)
               where index is not null
               orderby index, operation.Call.IsQuery
               select operation.Entry.Step!.WithoutFault().Via(FaultStep.Leader),
        ];
        return steps.Length == 0 ? [] : [[FaultStep.Clients(steps)]];
    }

    private static LogIndex? IndexOf(Attempt attempt) => attempt.Reply switch
    {
        CommandReply command => command.Index,
        QueryReply query => query.Index,
        null => new LogIndex(ulong.MaxValue),
        _ => null,
    };

    private static IEnumerable<FaultStep[]> Of(FaultSchedule schedule, HistoryEntry[] history)
    {
        HistoryEntry[] calls = Array.FindAll(history, static entry => entry.Step is not null);
        FaultStep[] jobDelay = [.. schedule.Steps.Where(static step => step.Kind == FaultStepKind.DelayJob).Take(1)];
        IEnumerable<int> cappedLengths = _lengths.Select(length => Math.Min(length, calls.Length)).Distinct();
        foreach (int length in cappedLengths.Where(static one => one > 0))
        {
            HistoryEntry[] last = calls[^length..];
            yield return StepsOf(last);
            yield return [.. jobDelay, AtTheirTimes(last)];
            foreach (FaultStep[] race in RacesOf(last).Take(RacesMax))
            {
                yield return race;
            }
        }

        HashSet<FaultStep> relevant = [.. StepsOf(calls)];
        yield return [.. schedule.Steps.Select(step => WithOnly(relevant, step))];
    }

    private static FaultStep[] StepsOf(IEnumerable<HistoryEntry> calls) => [.. calls.Select(static call => call.Step!)];

    // Each call has its own client, so that removing one does not move the others.
    private static FaultStep AtTheirTimes(HistoryEntry[] calls) => FaultStep.Clients(
        [.. calls.Select(static call => new[] { FaultStep.Wait((int)call.Called.Elapsed.TotalMilliseconds), call.Step! })]);

    // Two calls that have overlapped start at the same moment, the latest first.
    private static IEnumerable<FaultStep[]> RacesOf(HistoryEntry[] calls) =>
        from second in Enumerable.Range(0, calls.Length).Reverse()
        from first in Enumerable.Range(0, second).Reverse()
        where calls[first].Returned?.Order > calls[second].Called.Order
        select ScheduleShrinker.Race(StepsOf(calls), first, second);

    private static FaultStep WithOnly(HashSet<FaultStep> relevant, FaultStep step) =>
        step.Operations is { } clients ? FaultStep.Clients([.. clients.Select(steps => WithOnly(relevant, steps))]) : step;

    // Waits keep the remaining operations at their times.
    private static FaultStep[] WithOnly(HashSet<FaultStep> relevant, FaultStep[] client)
    {
        List<FaultStep> steps = [];
        int next = 0;
        foreach ((int at, FaultStep step) in client.Index().Where(one => relevant.Contains(one.Item)))
        {
            if (at > next)
            {
                steps.Add(FaultStep.Wait(ScheduleShrinker.LengthOf(client[next..at])));
            }

            steps.Add(step);
            next = at + 1;
        }

        return [.. steps];
    }
}
