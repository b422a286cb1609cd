namespace RaftSim.Server;

/// <summary>An exception in Apply, after which the apply stage holds all work until the state is rebuilt.</summary>
/// <param name="Skip">The command, with the type of the exception.</param>
/// <param name="Term">The term of its entry.</param>
/// <param name="Problem">What has happened.</param>
/// <param name="Advice">The end of the error, if the server must stop: how an operator can skip the command.</param>
internal sealed record ApplyFailure(Skip Skip, Term Term, string Problem, string Advice)
{
    /// <summary>Whether the state can be rebuilt without a snapshot.</summary>
    public bool HasInitialState { get; init; }

    public LogPosition Position => new(Skip.Index, Term);

    /// <summary>Returns the part of an error that says why a command does not fail alone.</summary>
    public static string Explain(string obstacle) => $"; the command is not skipped automatically, because {obstacle}";

    /// <summary>Returns the error of a server that must stop.</summary>
    public string Describe(string obstacle) => Problem + Explain(obstacle) + Advice;

    /// <summary>Returns the error of a server that fails at a command that another one has completed.</summary>
    public string DescribeAsCompletedBy(string server) =>
        $"{Problem}; {server} has applied the command, so it stands: look for the cause on this server, such as another build";
}
