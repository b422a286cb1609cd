namespace RaftSim.Cli.Processes;

/// <summary>Recognizes and describes that this process is out of memory.</summary>
internal static class HeapExhaustion
{
    /// <summary>The cause and the way out.</summary>
    public static string Message =>
        $"out of memory at the heap limit of {GC.GetGCMemoryInfo().TotalAvailableMemoryBytes >> 20} MiB: "
        + "give the process more memory, or make the input or the simulation smaller";

    /// <summary>Returns whether an exception is an <see cref="OutOfMemoryException"/>, or wraps one.</summary>
    public static bool IsCauseOf(Exception? failure) =>
        failure is not null && (failure is OutOfMemoryException || IsCauseOf(failure.InnerException));
}
