namespace RaftSim.Http.Access.Policies;

/// <summary>The schema of one kind of policy block. Source: Nomad 1.11, "ACL policy specification".</summary>
/// <param name="Type">The keyword that starts the block.</param>
/// <param name="Capabilities">
/// The valid capabilities. A block without any needs a <c>policy</c>, and its <c>capabilities</c> are ignored.
/// </param>
/// <param name="NameSymbols">
/// The characters allowed in the block's name besides letters and digits; <see langword="null"/> if the block has no name, and
/// so occurs at most once.
/// </param>
internal sealed record BlockKind(string Type, IReadOnlyList<string> Capabilities, string? NameSymbols = null)
{
    private const string NamespaceCapabilities = """
        deny list-jobs parse-job read-job submit-job dispatch-job read-logs read-fs alloc-exec alloc-node-exec alloc-lifecycle
        sentinel-override csi-register-plugin csi-write-volume csi-read-volume csi-list-volume csi-mount-volume
        host-volume-create host-volume-register host-volume-read host-volume-write host-volume-delete list-scaling-policies
        read-scaling-policy read-job-scaling scale-job submit-recommendation register-job revert-job deregister-job purge-job
        evaluate-job plan-job tag-job-version stable-job fail-deployment pause-deployment promote-deployment unblock-deployment
        cancel-deployment set-alloc-health-deployment gc-allocation pause-allocation force-periodic-job
        delete-service-registration
        """;

    /// <summary>The blocks of a policy.</summary>
    public static IReadOnlyList<BlockKind> All { get; } =
    [
        new("operator", ["deny", "snapshot-save", "license-read", "keyring-read", "keyring-rotate", "keyring-delete"]),
        new("node", []),
        new("agent", []),
        new("namespace", NamespaceCapabilities.Split([' ', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries),
            NameSymbols: "-*"),
        new("node_pool", ["deny", "read", "write", "delete"], NameSymbols: "-_*"),
        new("host_volume", ["deny", "mount-readonly", "mount-readwrite"], NameSymbols: "-*"),
        new("sentinel", ["deny", "sentinel-read", "sentinel-submit", "sentinel-delete"]),
        new("quota", []),
        new("plugin", []),
    ];

    /// <summary>A <c>path</c> among the <c>variables</c> of a namespace.</summary>
    public static BlockKind Path { get; } = new("path", ["deny", "list", "read", "write", "destroy"]);

    /// <summary>Whether <c>policy</c> may have this value, which is empty if it is missing.</summary>
    public bool Accepts(string policy) => policy switch
    {
        "read" or "write" or "deny" => true,
        "list" => Type is "plugin",
        "scale" => Type is not "plugin",
        "" => Capabilities.Count > 0,
        _ => false,
    };
}
