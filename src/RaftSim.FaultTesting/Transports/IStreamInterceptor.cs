namespace RaftSim.Testing;

/// <summary>Controls the order in which the data of a link's streams arrives. Streams are numbered as they are opened.</summary>
internal interface IStreamInterceptor
{
    /// <summary>Completes when the held data is released.</summary>
    Task Released { get; }

    /// <summary>Whether a stream's next data is held. Otherwise, the link decides when it arrives.</summary>
    bool Holds(int stream);

    /// <summary>Called when response data is received on a stream.</summary>
    void Responded(int stream);

    /// <summary>Releases all held data.</summary>
    void Release();
}
