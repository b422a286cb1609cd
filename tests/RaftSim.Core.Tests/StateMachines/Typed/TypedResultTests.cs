using System.Text;
using System.Text.Json;
using RaftSim.Server;
using static RaftSim.Core.Tests.Server.Shapes;

namespace RaftSim.Core.Tests.Server;

/// <summary>Tests that a result is read only as a type that it has.</summary>
public sealed class TypedResultTests
{
    [Theory]
    [InlineData("""{"$type":"denied","Reason":"full"}""")]
    [InlineData("""{"$type":2,"Seat":1,"Code":"a"}""")]
    [InlineData("""{"$type":"later","Seat":1,"Code":"a"}""")]
    [InlineData("""{"Reason":"full"}""")]
    [InlineData("""{"Reason":"full","Code":"a"}""")]
    [InlineData("{}")]
    public void A_result_of_another_type_is_an_error(string json)
    {
        Assert.Contains("Ticket", Assert.Throws<JsonException>(() => Read<Ticket>(json)).Message, StringComparison.Ordinal);
        Assert.Throws<JsonException>(() => Read<List<Ticket>>($"[{json}]"));
    }

    [Fact]
    public void The_public_reader_checks_the_discriminator_too()
    {
        RaftSerializer serializer = ShapeJson.Default;
        Assert.Throws<JsonException>(() => serializer.Read<Ticket>(serializer.ToBytes<Result>(new Denied("full"))));
    }

    [Theory]
    [InlineData("""{"$type":"ticket","Seat":1,"Code":null,"Added":2}""")]
    [InlineData("""{"Seat":1,"Code":null,"Added":2}""")]
    [InlineData("""{"Seat":1}""")]
    public void A_result_of_another_version_is_read(string json) => Assert.Equal(new(1, null), Read<Ticket>(json));

    [Fact]
    public void A_result_is_read_as_its_base_type_or_as_JSON()
    {
        const string Denial = """{"$type":"denied","Reason":"full"}""";
        Assert.Equal(new Denied("full"), Read<Result>(Denial));
        Assert.Equal(Denial, Read<JsonElement>(Denial).GetRawText());
        Assert.Equal(new("a"), Read<Animal>("""{"Tricks":1,"Name":"a"}"""));
        Assert.Null(Read<Ticket?>("null"));
    }

    [Fact]
    public void A_discriminator_is_not_an_unknown_member_of_a_projection()
    {
        Assert.Equal(new("a", 0), Read<Dog>("""{"$type":"dog","Name":"a"}"""));
        Assert.Throws<JsonException>(() => Read<Box<Animal>>("""{"$type":"denied"}"""));
    }

    private static T Read<T>(string json) => RaftSerializer.Json(ShapeJson.Default).ReadResult<T>(Encoding.UTF8.GetBytes(json));
}
