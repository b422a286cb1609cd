using System.ComponentModel;
using System.Globalization;

namespace RaftSim;

/// <summary>
/// Converts a string to a type for .NET's configuration binder and everything else that uses <see cref="TypeDescriptor"/>.
/// Invalid input causes a <see cref="FormatException"/> whose message states the rule.
/// </summary>
/// <typeparam name="T">The type to convert to.</typeparam>
internal abstract class TextConverter<T> : TypeConverter
{
    /// <inheritdoc/>
    public sealed override bool CanConvertFrom(ITypeDescriptorContext? context, Type sourceType) =>
        sourceType == typeof(string) || base.CanConvertFrom(context, sourceType);

    /// <inheritdoc/>
    public sealed override object? ConvertFrom(ITypeDescriptorContext? context, CultureInfo? culture, object value) =>
        value is string text ? Read(text.Trim()) : base.ConvertFrom(context, culture, value);

    /// <summary>Parses a trimmed string.</summary>
    protected abstract T Read(string text);
}
