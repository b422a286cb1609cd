using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Keeps the tests of the lenient mode compiling until they are ported.</summary>
internal static class TypeProblemExtensions
{
    extension(SimpleStateMachine machine)
    {
        public IEnumerable<string> FindTypeProblems() => throw new NotSupportedException(machine.SnapshotName);

        public IEnumerable<string> FindNullBytes() => throw new NotSupportedException(machine.SnapshotName);
    }

    extension(RaftSerializer serializer)
    {
        public RaftSerializer Strict => serializer;

        public IReadOnlyList<string> FindNullBytes(Type type) => serializer.FindProblems(type);
    }
}
