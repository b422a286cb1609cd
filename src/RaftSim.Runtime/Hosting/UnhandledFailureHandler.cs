using Microsoft.Extensions.Options;

namespace RaftSim.Runtime;

/// <summary>
/// Exits with code 1 and a one-line message when a server cannot start or memory runs out, and the application does not catch the
/// exception. By default .NET would print a stack trace and abort.
/// </summary>
internal static class UnhandledFailureHandler
{
    private const string ShutdownKey = "RaftSim.Stop";

    /// <summary>Marks a cancellation as a shutdown signal during startup. If it is not caught, it is no failure.</summary>
    public static OperationCanceledException MarkAsShutdown(OperationCanceledException cause) =>
        new("the program was stopped during its start", cause, cause.CancellationToken) { Data = { [ShutdownKey] = true } };

    /// <summary>Installs the process-wide handler. Idempotent.</summary>
    public static void Install()
    {
        OutOfMemoryExit.Install();
        AppDomain.CurrentDomain.UnhandledException -= OnUnhandledException;
        AppDomain.CurrentDomain.UnhandledException += OnUnhandledException;
    }

    private static void OnUnhandledException(object sender, UnhandledExceptionEventArgs e)
    {
        Exception? failure = e.ExceptionObject is AggregateException aggregate
            ? aggregate.Flatten().InnerExceptions[0]
            : e.ExceptionObject as Exception;
        if (failure?.Data.Contains(ShutdownKey) == true)
        {
            Environment.Exit(Environment.ExitCode);
        }

        if (failure is ServerFailedException
            or OptionsValidationException { OptionsType.Name: nameof(RaftServerOptions) or "OperatorApiOptions" })
        {
            Console.Error.WriteLine($"error: {ServerLog.ToSingleLine(failure)}");
            Environment.Exit(1);
        }

        _ = OutOfMemoryExit.TryExit(failure);
    }
}
