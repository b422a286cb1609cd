using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>The state of a <see cref="World"/>, without the parts that run it, stop its servers or send requests.</summary>
internal interface IReadOnlyWorld
{
    /// <inheritdoc cref="SimWorld.Options"/>
    SimOptions Options { get; }

    /// <inheritdoc cref="SimWorld.Now"/>
    Duration Now { get; }

    /// <inheritdoc cref="SimWorld.Network"/>
    SimNetwork Network { get; }

    /// <summary>The cluster's servers, without clones.</summary>
    SimServer[] Servers { get; }

    /// <inheritdoc cref="SimWorld.ServerCount"/>
    int ServerCount { get; }

    /// <inheritdoc cref="SimWorld.Leader"/>
    int? Leader { get; }

    /// <inheritdoc cref="SimWorld.Requests"/>
    IReadOnlyList<SimRequest> Requests { get; }

    /// <inheritdoc cref="SimWorld.Committed"/>
    LogIndex Committed { get; }

    /// <summary>The restores that state machines have applied, which shift the indexes that clients see.</summary>
    AppliedRestores Restores { get; }

    /// <summary>Lets all servers share the configurations that they decode.</summary>
    ConfigurationCodec Configurations { get; }

    /// <inheritdoc cref="Versions.Validator"/>
    IStateMachine Validator { get; }

    /// <summary>Whether the state machine is the user's, so that its results can be compared but not calculated.</summary>
    bool HasUserMachine { get; }

    /// <summary>Returns a server or a clone, by its number.</summary>
    SimServer At(int number);

    /// <summary>Returns whether a number is that of a clone.</summary>
    bool IsClone(int number);

    /// <summary>
    /// Returns whether a server is part of the world, up or down. One that joins later or was removed permanently is not.
    /// </summary>
    bool IsPresent(int server);

    /// <inheritdoc cref="SimWorld.Status"/>
    RaftStatus Status(int server);

    /// <summary>
    /// Returns a running server, for reading only; throws <see cref="InvalidOperationException"/> if it is down.
    /// </summary>
    ServerNode Node(int server);

    /// <summary>Describes the role and the log of each server, for the explanation of a violation.</summary>
    string DescribeServers();
}
