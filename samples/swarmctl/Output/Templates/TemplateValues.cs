// SPDX-License-Identifier: Apache-2.0
using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Reads and formats template values: messages, table rows, lists, maps and scalars.</summary>
internal static class TemplateValues
{
    // Fields of these nested messages are promoted to their parent, so both Docker's .Spec.Name and the shorter .Name work.
    private static readonly string[] _included = ["annotations", "spec"];

    /// <summary>Gets a field's value by name.</summary>
    /// <param name="value">The object that contains the field, or null.</param>
    /// <param name="name">The case-insensitive field name.</param>
    /// <returns>The field's value, or null if it is not set.</returns>
    /// <exception cref="SwarmException">The field doesn't exist. The message lists the available fields.</exception>
    public static object? Get(object? value, string name)
    {
        switch (Unwrap(value))
        {
            case null:
                return null;
            case TableRow row:
                if (row.TryGet(name, out string? cell))
                {
                    return cell;
                }

                if (HasField(row.Source, name))
                {
                    return Get(row.Source, name);
                }

                throw Template.Invalid(
                    $"unknown field '{name}'. Available columns: {string.Join(", ", row.Columns.Select(static c => c.Name))}. Use --format "
                        + "json to see more fields"
                );
            case Struct fields:
                return FindKey(fields, name) is { } key
                    ? Unwrap(fields.Fields[key])
                    : throw Template.Invalid($"unknown field '{name}'. Available fields: {string.Join(", ", fields.Fields.Keys)}");
            case Any any when any.Is(ProcessSpec.Descriptor):
                return Get(any.Unpack<ProcessSpec>(), name);
            case IMessage message when TryGet(message.Descriptor, message, name, out object? found):
                return found;
            case IMessage message:
                string names = string.Join(", ", message.Descriptor.Fields.InDeclarationOrder().Select(static f => f.JsonName));
                throw Template.Invalid($"unknown field '{name}'. Available fields: {names}");
            case IDictionary map:
                return map.Contains(name) ? map[name] : null;
            default:
                throw Template.Invalid($"unknown field '{name}' in '{Format(value)}'");
        }
    }

    /// <summary>Formats a value for display.</summary>
    /// <returns>The formatted value, or an empty string for null.</returns>
    public static string Format(object? value) =>
        value switch
        {
            null => "",
            string text => text,
            bool flag => flag ? "true" : "false",
            System.Enum name => Wire.Name(name),
            ByteString data => data.ToStringUtf8(),
            Timestamp time => Human.FormatTime(time),
            Duration duration => GoDuration.Format(duration.OrDefault(TimeSpan.Zero)),
            IDictionary map => "map[" + string.Join(' ', KeysOf(map).Select(k => $"{Format(k)}:{Format(map[k])}")) + "]",
            IList => "[" + string.Join(' ', ItemsOf(value).Select(Format)) + "]",
            IFormattable number => number.ToString(null, CultureInfo.InvariantCulture),
            IMessage or TableRow => ToJson(value),
            _ => value.ToString() ?? "",
        };

    /// <summary>Formats a value as single-line JSON.</summary>
    /// <returns>The JSON text.</returns>
    public static string ToJson(object? value) =>
        value switch
        {
            null => "null",
            bool or long or int or uint or ulong or float or double => Format(value),
            IMessage message => Json.FormatLine(message),
            TableRow row => "{" + string.Join(',', row.Columns.Select(static c => $"{Quote(c.Name)}:{Quote(c.Value)}")) + "}",
            IDictionary map => "{" + string.Join(',', KeysOf(map).Select(k => $"{Quote(Format(k))}:{ToJson(map[k])}")) + "}",
            IList => "[" + string.Join(',', ItemsOf(value).Select(ToJson)) + "]",
            _ => Quote(Format(value)),
        };

    /// <summary>Evaluates a value as a condition.</summary>
    /// <returns>True unless the value is null, empty, false or 0.</returns>
    public static bool IsTrue(object? value) =>
        value switch
        {
            IList list => list.Count > 0,
            IDictionary map => map.Count > 0,
            IMessage or TableRow => true,
            _ => Format(value) is not ("" or "false" or "0"),
        };

    /// <summary>Gets a list's elements, or a map's values in key order.</summary>
    /// <param name="value">The list or map. Null is treated as empty.</param>
    /// <returns>The elements.</returns>
    /// <exception cref="SwarmException">The value is not a list or map.</exception>
    public static IEnumerable<object?> ItemsOf(object? value) =>
        value switch
        {
            null => [],
            IDictionary map => KeysOf(map).Select(k => map[k]),
            IList list => list.Cast<object?>().Select(Unwrap),
            _ => throw Template.Invalid($"'{Format(value)}' is not a list"),
        };

    private static bool HasField(IMessage? message, string name) =>
        message switch
        {
            null => false,
            Struct fields => FindKey(fields, name) is not null,
            _ => TryGet(message.Descriptor, message, name, out _),
        };

    private static string? FindKey(Struct fields, string name) =>
        fields.Fields.Keys.FirstOrDefault(k => string.Equals(k, name, StringComparison.OrdinalIgnoreCase));

    private static object? Unwrap(object? value) =>
        (value as Value)?.KindCase switch
        {
            null => value,
            Value.KindOneofCase.StringValue => ((Value)value!).StringValue,
            Value.KindOneofCase.NumberValue => ((Value)value!).NumberValue,
            Value.KindOneofCase.BoolValue => ((Value)value!).BoolValue,
            Value.KindOneofCase.StructValue => ((Value)value!).StructValue,
            Value.KindOneofCase.ListValue => ((Value)value!).ListValue.Values,
            _ => null,
        };

    private static IEnumerable<object> KeysOf(IDictionary map) => map.Keys.Cast<object>().OrderBy(Format, StringComparer.Ordinal);

    private static bool TryGet(MessageDescriptor type, IMessage? message, string name, out object? value)
    {
        if (Find(type, name) is { } field)
        {
            value = Read(field, message);
            return true;
        }

        foreach (string included in _included)
        {
            if (
                Find(type, included) is { FieldType: FieldType.Message, IsRepeated: false } inner
                && TryGet(inner.MessageType, Read(inner, message) as IMessage, name, out value)
            )
            {
                return true;
            }
        }

        value = null;
        return false;
    }

    private static object? Read(FieldDescriptor field, IMessage? message) => message is null ? null : field.Accessor.GetValue(message);

    private static FieldDescriptor? Find(MessageDescriptor type, string name) =>
        type.Fields.InDeclarationOrder().FirstOrDefault(f => string.Equals(f.JsonName, name, StringComparison.OrdinalIgnoreCase));

    private static string Quote(string text) => $"\"{JsonEncodedText.Encode(text, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"";
}

/// <summary>Exposes a table row's columns, and the fields of its underlying object, to a template.</summary>
/// <param name="headings">The column headings.</param>
/// <param name="cells">The cells, one per heading.</param>
/// <param name="source">The underlying object, if any.</param>
internal sealed class TableRow(IReadOnlyList<string> headings, IReadOnlyList<string> cells, IMessage? source)
{
    /// <summary>Gets the row's underlying object, if any.</summary>
    public IMessage? Source => source;

    /// <summary>Gets the column names and values. As in <c>docker --format</c>, a name is the heading with spaces removed.</summary>
    public IEnumerable<(string Name, string Value)> Columns => headings.Select(NameOf).Zip(cells);

    /// <summary>Checks whether a template field name refers to a column.</summary>
    /// <param name="heading">The column heading.</param>
    /// <param name="name">The case-insensitive name.</param>
    /// <returns>True if the name matches the heading.</returns>
    public static bool IsColumn(string heading, string name) => string.Equals(NameOf(heading), name, StringComparison.OrdinalIgnoreCase);

    /// <summary>Gets the value of a column.</summary>
    /// <param name="name">The case-insensitive name.</param>
    /// <returns>False if there is no such column.</returns>
    public bool TryGet(string name, [NotNullWhen(true)] out string? value)
    {
        for (int i = 0; i < headings.Count; i++)
        {
            if (IsColumn(headings[i], name))
            {
                value = cells[i];
                return true;
            }
        }

        value = null;
        return false;
    }

    private static string NameOf(string heading) => heading.Replace(" ", "", StringComparison.Ordinal);
}
