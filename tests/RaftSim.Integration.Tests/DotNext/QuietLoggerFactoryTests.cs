using Microsoft.Extensions.Logging;
using RaftSim.DotNext;
using RaftSim.Integration.Tests.Transport;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Tests which of DotNext's messages a server at the default log level shows.</summary>
[Deterministic]
public sealed class QuietLoggerFactoryTests
{
    [Theory]
    [InlineData(LogLevel.Warning)]
    [InlineData(LogLevel.Error)]
    public void Only_a_broken_invariant_is_shown(LogLevel level)
    {
        ListeningLogger shown = new();
        using LoggerFactory loggers = new([shown.AsProvider()], new LoggerFilterOptions { MinLevel = LogLevel.Information });
        using QuietLoggerFactory quiet = new(loggers);
        ILogger logger = quiet.CreateLogger("DotNext");
        Action<ILogger, string, Exception?> log = LoggerMessage.Define<string>(level, default, "{Text}");

        log(logger, "unavailable", new IOException());
        log(logger, "broken", new InvariantException());
        log(logger, "wrapped", new IOException("", new InvariantException()));

        Assert.Equal(["Critical: broken", "Critical: wrapped"], shown.Lines);
    }
}
