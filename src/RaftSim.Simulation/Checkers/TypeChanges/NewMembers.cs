using System.Text.Json;
using RaftSim.Server;

namespace RaftSim.Simulation;

/// <summary>The optional members that an upgrade adds to commands. Setting one without a version stops older servers.</summary>
internal sealed class NewMembers(IStateMachine older, IStateMachine newer)
{
    private readonly List<MemberShape> _members = [];

    /// <summary>The members that require no version. That is correct only in a deploy in two phases.</summary>
    public List<string> Warnings { get; } = [];

    /// <summary>What to do about a command that the older version cannot read.</summary>
    public string Remedy => $"raise CodeVersion above {older.CodeVersion}, and return it from RequiredVersion for that command";

    public void Add(MemberShape member, TypeShape owner, bool requiresVersion)
    {
        _members.Add(member);
        if (!requiresVersion)
        {
            Warnings.Add($"{owner.Name}.{member.Name} is new, and a command that sets it stops the older servers: {Remedy}, "
                + "or set it only after all servers are upgraded");
        }
    }

    /// <summary>Describes the first command that sets one without a version; <see langword="null"/> if none does.</summary>
    public string? FindUnversioned(IEnumerable<ReadOnlyMemory<byte>> commands) => _members.Count == 0
        ? null
        : commands.Where(IsAcceptedWithoutVersion).Select(DescribeSetMember).FirstOrDefault(static found => found is not null);

    private bool IsAcceptedWithoutVersion(ReadOnlyMemory<byte> command) =>
        CommandValidation.Accepts(newer, command) && newer.RequiredVersion(command) <= older.CodeVersion;

    private string? DescribeSetMember(ReadOnlyMemory<byte> command)
    {
        SimpleStateMachine typed = (SimpleStateMachine)newer;
        TypeShape root = typed.Contract!.Command!;
        ReadOnlyMemory<byte> forOlder = typed.Shorten(command)?.RestoreFor(older) ?? command;
        using JsonDocument document = JsonWalker.Parse(forOlder, root);
        string? name = null;
        JsonWalker.ForEachObject(document.RootElement, root, (json, declared) =>
        {
            TypeShape shape = declared.DerivedTypeOf(json);
            if (json.EnumerateObject().Select(shape.MemberOf).OfType<MemberShape>().FirstOrDefault(_members.Contains) is { } set)
            {
                name ??= $"{shape.Name}.{set.Name}";
            }

            return true;
        });
        return name is null
            ? null
            : $"{name} is new, so the command {ByteFormatter.Of(command.Span)} stops the older servers: {Remedy}";
    }
}
