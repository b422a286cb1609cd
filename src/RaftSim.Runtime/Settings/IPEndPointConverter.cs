using System.ComponentModel;
using System.Globalization;
using System.Net;

namespace RaftSim.Runtime;

/// <summary>
/// Parses <c>IP:port</c>, with IPv6 in brackets. .NET has no converter for this type, so its binder would skip it.
/// </summary>
internal sealed class IPEndPointConverter : TypeConverter
{
    /// <summary>The validation message for an invalid value.</summary>
    public const string Rule = "must be an IP address and port such as 127.0.0.1:4647";

    /// <summary>Registers the converter for the whole process, unless the application has its own.</summary>
    public static void Register()
    {
        if (!TypeDescriptor.GetAttributes(typeof(IPEndPoint)).OfType<TypeConverterAttribute>().Any())
        {
            TypeDescriptor.AddAttributes(typeof(IPEndPoint), new TypeConverterAttribute(typeof(IPEndPointConverter)));
        }
    }

    /// <inheritdoc/>
    public override bool CanConvertFrom(ITypeDescriptorContext? context, Type sourceType) =>
        sourceType == typeof(string) || base.CanConvertFrom(context, sourceType);

    /// <inheritdoc/>
    public override object? ConvertFrom(ITypeDescriptorContext? context, CultureInfo? culture, object value) =>
        value is string text
            ? Parse(text.Trim()) ?? throw new FormatException(Rule)
            : base.ConvertFrom(context, culture, value);

    // .NET also accepts an address without a port, and "1" or "127.1" as addresses. Here those are rejected as typos.
    private static IPEndPoint? Parse(string text) =>
        IPEndPoint.TryParse(text, out IPEndPoint? endPoint) && IsWrittenInFull(text, endPoint) ? endPoint : null;

    private static bool IsWrittenInFull(string text, IPEndPoint endPoint) =>
        text.Contains("]:", StringComparison.Ordinal) || string.Equals(text, endPoint.ToString(), StringComparison.Ordinal);
}
