// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>Serializes application messages for another host without silently losing members. Thread-safe.</summary>
public static class MessageJson
{
    internal const string NeedsReflection =
        "Reflection-based JSON serialization is required here. Use the overload that takes a JsonTypeInfo.";

    private const int EscapeLength = 6;

    private static JsonSerializerOptions? _options;

    /// <summary>
    /// Creates a reflection-based contract that round-trips fields and read-only members, requires non-optional constructor parameters,
    /// and rejects undeclared derived types at any depth.
    /// </summary>
    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    public static JsonTypeInfo<T> Create<T>() => (_options ??= CreateOptions()).GetTypeInfo<T>();

    /// <summary>Serializes a value to UTF-8, escaping only what JSON requires. The output is not safe to embed in HTML.</summary>
    /// <exception cref="ArgumentException">
    /// The value has a lone surrogate, or a derived type that is not declared with <c>JsonDerivedType</c>.
    /// </exception>
    public static ReadOnlyMemory<byte> Serialize<T>(T value, JsonTypeInfo<T> json)
    {
        ArgumentNullException.ThrowIfNull(json);

        // An application-supplied contract can't be modified, so only its root type is checked.
        if (value is not null && LosesDerivedMembers(json))
        {
            RequireType(value, json.Type);
        }

        byte[] data = JsonSerializer.SerializeToUtf8Bytes(value, json);
        LoneSurrogates.Reject(value, data, json);
        int read = data.AsSpan().IndexOf("\\u"u8) < 0 ? data.Length : 0;
        int written = read;
        while (read < data.Length)
        {
            // Unescaping in place is safe because each replacement is shorter than its escape sequence.
            if (TryReadEscape(data.AsSpan(read), out Rune letter))
            {
                read += EscapeLength * letter.Utf16SequenceLength;
                if (letter.Value is '"' or '\\')
                {
                    data[written++] = (byte)'\\';
                }

                written += letter.EncodeToUtf8(data.AsSpan(written));
                continue;
            }

            if (data[read] == '\\')
            {
                data[written++] = data[read++];
            }

            data[written++] = data[read++];
        }

        return data.AsMemory(0, written);
    }

    /// <summary>Deserializes a stored value that must not lose data, even if its type has changed since it was written.</summary>
    /// <exception cref="JsonException">The JSON is invalid or null, or has a value that the type would drop.</exception>
    public static T Deserialize<T>(ReadOnlyMemory<byte> data, JsonTypeInfo<T> json)
    {
        T value = JsonSerializer.Deserialize(data.Span, json) ?? throw new JsonException("The JSON is null.");
        return JsonLoss.Find(data, value, json, isFresh: false) is { } loss ? throw new JsonException($"{loss}.") : value;
    }

    /// <summary>Checks that the output of <see cref="Serialize"/> deserializes to the value again, at any depth.</summary>
    /// <exception cref="ArgumentException">A read-only member or an undeclared derived type would be lost.</exception>
    public static void RequireRoundTrip<T>(T value, ReadOnlyMemory<byte> data, JsonTypeInfo<T> json)
    {
        string? loss = JsonLoss.Find(data, value, json, isFresh: true)
            ?? JsonLoss.Find(data, JsonSerializer.Deserialize(data.Span, json), json, isFresh: true);
        if (loss is not null)
        {
            throw new ArgumentException($"Storing this {typeof(T).Name} would lose data: {loss}.");
        }
    }

    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    private static JsonSerializerOptions CreateOptions()
    {
        var options = new JsonSerializerOptions
        {
            IncludeFields = true,
            RespectRequiredConstructorParameters = true,
            TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { AddSetters, RejectDerivedTypes } },
        };
        options.MakeReadOnly();
        return options;
    }

    // Control characters and lone surrogates must stay escaped.
    private static bool TryReadEscape(ReadOnlySpan<byte> json, out Rune letter)
    {
        letter = default;
        if (ReadEscape(json) is not (>= ' ' and var first))
        {
            return false;
        }

        return Rune.TryCreate(first, out letter)
            || (ReadEscape(json[EscapeLength..]) is { } second && Rune.TryCreate(first, second, out letter));
    }

    private static char? ReadEscape(ReadOnlySpan<byte> json) =>
        json.Length >= EscapeLength
        && json.StartsWith("\\u"u8)
        && ushort.TryParse(json[2..EscapeLength], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ushort code)
            ? (char)code
            : null;

    private static bool LosesDerivedMembers(JsonTypeInfo type) =>
        type is { Kind: JsonTypeInfoKind.Object, PolymorphismOptions: null, Type.IsSealed: false } && type.Type != typeof(object);

    private static void RequireType(object value, Type type)
    {
        if (value.GetType() != type)
        {
            throw new ArgumentException(
                $"A {value.GetType().Name} would be deserialized as a {type.Name}, losing its own members. "
                    + $"Add [JsonDerivedType] to {type.Name}."
            );
        }
    }

    private static void RejectDerivedTypes(JsonTypeInfo type)
    {
        if (!LosesDerivedMembers(type))
        {
            return;
        }

        Action<object>? own = type.OnSerializing;
        type.OnSerializing = value =>
        {
            own?.Invoke(value);
            RequireType(value, type.Type);
        };
    }

    // By default, members without a public setter are serialized but not deserialized.
    [RequiresUnreferencedCode(NeedsReflection)]
    private static void AddSetters(JsonTypeInfo type)
    {
        foreach (JsonPropertyInfo member in type.Properties.Where(static member => member.Get is not null && member.Set is null))
        {
            member.Set = member.AttributeProvider switch
            {
                FieldInfo field => field.SetValue,
                PropertyInfo { SetMethod: not null } property => property.SetValue,
                PropertyInfo property when FindBackingField(property) is { } field => field.SetValue,
                _ => null,
            };
        }
    }

    [RequiresUnreferencedCode(NeedsReflection)]
    private static FieldInfo? FindBackingField(PropertyInfo property) =>
        property.DeclaringType?.GetField($"<{property.Name}>k__BackingField", BindingFlags.Instance | BindingFlags.NonPublic);
}
