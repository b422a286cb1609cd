namespace RaftSim.TestUtilities;

/// <summary>The operating systems that have what a test needs.</summary>
internal enum Systems
{
    /// <summary>All but Windows: for signals, a POSIX shell and file modes.</summary>
    Unix,

    /// <summary>For /proc, /dev/full, inotify, OpenSSL, and loopback addresses other than 127.0.0.1.</summary>
    Linux,
}

/// <summary>A fact that is skipped on other systems.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class FactOnAttribute(Systems systems) : FactAttribute
{
    /// <summary>Where the test runs.</summary>
    public Systems Systems => systems;

    /// <inheritdoc/>
    public override string? Skip => ReasonFor(systems);

    /// <summary>Returns why a test is skipped here, or <see langword="null"/> if it runs.</summary>
    public static string? ReasonFor(Systems systems) =>
        (systems == Systems.Linux ? OperatingSystem.IsLinux() : !OperatingSystem.IsWindows()) ? null : $"needs {systems}";
}

/// <summary>A theory that is skipped on other systems.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class TheoryOnAttribute(Systems systems) : TheoryAttribute
{
    /// <summary>Where the test runs.</summary>
    public Systems Systems => systems;

    /// <inheritdoc/>
    public override string? Skip => FactOnAttribute.ReasonFor(systems);
}
