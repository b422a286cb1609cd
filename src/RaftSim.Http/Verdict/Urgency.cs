namespace RaftSim.Http.Verdict;

/// <summary>Whether, and how soon, an operator must act. The web UI knows these names.</summary>
internal enum Urgency
{
    /// <summary>The cluster is healthy, and there is no step to take and no note to read.</summary>
    None,

    /// <summary>The cluster is healthy, but has only one voter.</summary>
    NoRedundancy,

    /// <summary>The verdict will probably change by itself in a few seconds.</summary>
    Wait,

    /// <summary>Something needs attention, but the cluster survives a further failure.</summary>
    Later,

    /// <summary>One more failure stops the cluster.</summary>
    Soon,

    /// <summary>The cluster does not serve, or its data is at risk.</summary>
    Now,

    /// <summary>The queried server has no data: it is new, or has lost its data directory.</summary>
    NoCluster,

    /// <summary>The queried server is outside its cluster, so only another one can give a verdict.</summary>
    AskAnother,
}
