using System.Globalization;

namespace RaftSim;

/// <summary>
/// Converts text to a type for .NET's configuration binder and everything else that uses <see cref="TypeDescriptor"/>.
/// Invalid text causes a <see cref="FormatException"/> whose message states the rule.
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

    /// <summary>Converts text that has no surrounding white space.</summary>
    protected abstract T Read(string text);
}
