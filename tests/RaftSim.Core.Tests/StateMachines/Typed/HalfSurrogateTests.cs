using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using RaftSim.Server;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests that no snapshot changes text that Apply has cut in the middle of a character.</summary>
public sealed partial class HalfSurrogateTests
{
    private const string Half = "secret\ud83d";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_key_an_item_or_a_member_prevents_snapshots(bool strict)
    {
        AssertRefused(new() { ByName = { [Half] = "" } }, "State.ByName[*]");
        AssertRefused(new() { ByName = { ["a"] = Half } }, "State.ByName[*]");
        AssertRefused(new() { Tags = { Half } }, "State.Tags[*]");
        AssertRefused(new() { Title = "\ufffd\ude00" }, "State.Title");
        AssertRefused(new() { Initial = Half[^1] }, "State.Initial");
        AssertRefused(new() { Link = new(Half, UriKind.Relative) }, "State.Link");

        void AssertRefused(Notes state, string path)
        {
            StateHolder<Notes> machine = new(state, NotesJson.Default, strict);
            string error = Assert.Throws<LossySnapshotException>(machine.TakeSnapshot).Message;

            Assert.Contains($"{path} has half of a surrogate pair", error, StringComparison.Ordinal);
            Assert.DoesNotContain("secret", error, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Keys_that_would_become_equal_prevent_snapshots_until_they_are_removed()
    {
        StateHolder<Notes> machine = new(new() { ByName = { ["a\ud83d"] = "1", ["a\ud83e"] = "2" } }, NotesJson.Default);
        Assert.Throws<LossySnapshotException>(machine.TakeSnapshot);

        machine.Value.ByName.Clear();

        Assert.Empty(machine.LoadSnapshot(machine.TakeSnapshot()).ByName);
    }

    [Fact]
    public void A_replacement_character_and_a_cut_in_a_computed_member_are_saved_without_a_warning()
    {
        const string Title = "\U0001F600\ufffd";
        List<string> warnings = [];
        StateHolder<Notes> machine = new(new() { Title = Title }, NotesJson.Default) { OnTypeProblem = warnings.Add };

        Assert.Equal(Title, machine.LoadSnapshot(machine.TakeSnapshot()).Title);
        Assert.Empty(warnings);
    }

    [Fact]
    public void Free_JSON_gets_a_warning()
    {
        List<string> warnings = [];
        StateHolder<JsonObject> machine = new(new() { ["alice"] = Half }, NotesJson.Default) { OnTypeProblem = warnings.Add };

        machine.TakeSnapshot();

        Assert.StartsWith("State.alice is saved with U+FFFD", Assert.Single(warnings), StringComparison.Ordinal);
    }

    internal sealed class Notes
    {
        public Dictionary<string, string> ByName { get; } = [];

        public HashSet<string> Tags { get; } = [];

        public string Title { get; set; } = "a";

        public char Initial { get; set; }

        public Uri? Link { get; set; }

        public string Short => Title[..1];
    }

    [JsonSerializable(typeof(Notes)), JsonSerializable(typeof(JsonObject)), JsonSerializable(typeof(int))]
    private sealed partial class NotesJson : JsonSerializerContext;
}
