namespace RaftSim.Testing;

/// <summary>Shrinks a failing schedule: its steps, then its clients and their operations, then what remains.</summary>
internal static class ScheduleShrinker
{
    // Sequential steps are slower than a client's operations.
    private const int SequentialMax = 24;
    private const int PairedStepsMax = 16;

    /// <summary>Returns simpler schedules, the largest reductions first.</summary>
    public static IEnumerable<FaultSchedule> CandidatesOf(FaultSchedule schedule)
    {
        FaultStep[] steps = [.. schedule.Steps];
        if (schedule.Servers > 3)
        {
            yield return new(3, schedule.Seed, steps);
        }

        // A bug in the state machine may reproduce without any fault.
        FaultStep[] requests = [.. steps.Where(static step => step.Request is not null || step.Kind == FaultStepKind.Clients)];
        if (requests.Length < steps.Length)
        {
            yield return new(schedule.Servers, schedule.Seed, requests);
        }

        IEnumerable<FaultStep[]> WithSimplerStep(FaultStep step, int at) =>
            Simplify(step).Select(simpler => Replace(steps, at..(at + 1), simpler));
        IEnumerable<FaultStep[]> candidates = RangesOf(steps.Length).Select(range => Replace(steps, range))
            .Concat(steps.SelectMany(WithSimplerStep))
            .Concat(WithoutPairs(steps));
        foreach (FaultStep[] candidate in candidates)
        {
            yield return new(schedule.Servers, schedule.Seed, candidate);
        }
    }

    /// <summary>
    /// Returns the failure of the smallest schedule that it finds. Unlike FsCheck's search, it does not try the same removals
    /// again after each success.
    /// </summary>
    /// <param name="failure">The first failure.</param>
    /// <param name="run">Runs a schedule, and returns its failure or <see langword="null"/>.</param>
    /// <param name="mayRun">Whether another run is allowed.</param>
    public static ScheduleFailure Shrink(ScheduleFailure failure, Func<FaultSchedule, ScheduleFailure?> run, Func<bool> mayRun)
    {
        failure = ShrinkToHistory(failure, schedule => mayRun() ? run(schedule) : null);
        int next = 0;
        bool hasShrunk = false;
        while (mayRun())
        {
            if (CandidatesOf(failure.Reached).ElementAtOrDefault(next) is not { } candidate)
            {
                if (!hasShrunk)
                {
                    break;
                }

                next = 0;
                hasShrunk = false;
                continue;
            }

            if (run(candidate) is { } smaller)
            {
                failure = smaller;
                hasShrunk = true;
            }
            else
            {
                next++;
            }
        }

        // The steps after a failure cannot have caused it.
        return failure with { Schedule = failure.Reached };
    }

    /// <summary>Returns sequential requests, of which two are made concurrent.</summary>
    public static FaultStep[] Race(FaultStep[] steps, int first, int second) =>
    [
        .. steps[..first], FaultStep.Clients([steps[first]], [steps[second]]), .. steps[(first + 1)..second],
        .. steps[(second + 1)..],
    ];

    /// <summary>Returns the milliseconds that a client needs for steps.</summary>
    public static int LengthOf(FaultStep[] steps) =>
        steps.Sum(static step => step.Request is null ? step.Milliseconds : ScheduledClients.IntervalMilliseconds);

    private static ScheduleFailure ShrinkToHistory(ScheduleFailure failure, Func<FaultSchedule, ScheduleFailure?> run)
    {
        FaultSchedule schedule = failure.Schedule;
        return HistorySchedules.Of(failure).Select(steps => run(new(schedule.Servers, schedule.Seed, steps)))
            .OfType<ScheduleFailure>().FirstOrDefault(failure);
    }

    // Halves, then quarters, and so on.
    private static IEnumerable<Range> RangesOf(int count)
    {
        int size = (count + 1) / 2;
        while (size > 0)
        {
            for (int start = 0; start < count; start += size)
            {
                yield return start..Math.Min(start + size, count);
            }

            size = size == 1 ? 0 : (size + 1) / 2;
        }
    }

    // One command may undo another, so that neither can be removed alone.
    private static IEnumerable<FaultStep[]> WithoutPairs(FaultStep[] steps) =>
        from first in Enumerable.Range(0, steps.Length)
        where steps.Length <= PairedStepsMax
        from second in Enumerable.Range(0, first)
        select steps.Where((_, at) => at != first && at != second).ToArray();

    private static T[] Replace<T>(T[] items, Range range, params T[] replacement) =>
        [.. items.Take(range.Start.Value), .. replacement, .. items.Skip(range.End.Value)];

    private static IEnumerable<FaultStep[]> Simplify(FaultStep step)
    {
        if (step.Operations is not { } clients)
        {
            return step.SimplerRequests().Select(static simpler => (FaultStep[])[simpler]);
        }

        FaultStep[] sequential = [.. clients.SelectMany(static steps => steps).Where(static one => one.Request is not null)];
        FaultStep[][] inSequence = sequential.Length <= SequentialMax ? [sequential] : [];
        IEnumerable<FaultStep[]> races = sequential.Length is > 2 and <= SequentialMax ? RacesOf(clients) : [];
        return inSequence.Concat(races).Concat(Simplify(clients).Select(WithoutIdleClients));

        static FaultStep[] WithoutIdleClients(FaultStep[][] all) => [FaultStep.Clients([.. all.Where(HasRequest)])];

        static bool HasRequest(FaultStep[] steps) => steps.Any(static one => one.Request is not null);
    }

    // Most races need two concurrent operations. The others can run before and after them, where time does not matter.
    private static IEnumerable<FaultStep[]> RacesOf(FaultStep[][] clients)
    {
        (FaultStep Step, int Client, int Time)[] timed =
        [
            .. from client in Enumerable.Range(0, clients.Length)
               from step in clients[client].Index()
               let time = LengthOf(clients[client][..step.Index])
               where step.Item.Request is not null
               orderby time
               select (step.Item, client, time),
        ];
        return
            from second in Enumerable.Range(0, timed.Length)
            from first in Enumerable.Range(0, second)
            where timed[first].Client != timed[second].Client
                && timed[second].Time - timed[first].Time <= ScheduledClients.IntervalMilliseconds
            select Race(Array.ConvertAll(timed, static one => one.Step), first, second);
    }

    private static IEnumerable<FaultStep[][]> Simplify(FaultStep[][] clients)
    {
        IEnumerable<FaultStep[][]> withSimplerClient =
            from at in Enumerable.Range(0, clients.Length)
            from simpler in SimplifyClient(clients[at])
            select Replace(clients, at..(at + 1), simpler);
        if (clients.Length <= 1)
        {
            return withSimplerClient;
        }

        int longest = clients.Max(static steps => steps.Length);
        return RangesOf(longest).Select(RemoveFromAll)
            .Concat(RangesOf(clients.Length).Select(range => Replace(clients, range)))
            .Concat(withSimplerClient);

        // Removing the same steps from all clients keeps the others concurrent.
        FaultStep[][] RemoveFromAll(Range range) => [.. clients.Select(steps => Replace(steps, range))];
    }

    // A wait in place of removed operations keeps the later ones at their times, where they meet the same faults.
    private static IEnumerable<FaultStep[]> SimplifyClient(FaultStep[] steps)
    {
        foreach (Range range in RangesOf(steps.Length))
        {
            yield return Replace(steps, range);
            if (range.End.Value < steps.Length && steps[range] is not [{ Request: null }])
            {
                yield return Replace(steps, range, FaultStep.Wait(LengthOf(steps[range])));
            }
        }

        foreach ((int at, FaultStep step) in steps.Index())
        {
            foreach (FaultStep simpler in step.SimplerRequests())
            {
                yield return Replace(steps, at..(at + 1), simpler);
            }
        }
    }
}
