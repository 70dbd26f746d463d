// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Swarm.Core.Internal;

/// <summary>Writes an enum or struct member, followed by a tab if it has its type's zero value. Thread-safe.</summary>
/// <remarks>
/// Once a member is removed, nothing else tells the zero <c>"Standard"</c> from <c>"Express"</c>, or an empty struct from a dictionary of
/// zeros. Unlike an extra member, white space means nothing to any other reader.
/// </remarks>
internal sealed class ZeroMarker(Type type, JsonConverter? own) : JsonConverter<ValueType>
{
    public const byte Mark = (byte)'\t';

    private readonly ConcurrentDictionary<ValueType, byte[]>? _names = type.IsEnum ? new() : null;
    private Contract? _contract;

    /// <summary>Returns whether a member's zero needs the mark. That of a number, a Guid or a time is known by its JSON.</summary>
    public static bool IsNeeded(JsonPropertyInfo member)
    {
        Type type = member.PropertyType;
        bool isBuiltIn = type.Namespace?.Split('.')[0] == nameof(System) && !type.IsEnum && !type.IsAssignableTo(typeof(ITuple));

        // These settings don't reach a value that is serialized by itself.
        return type.IsValueType
            && !isBuiltIn
            && member is { NumberHandling: null, ObjectCreationHandling: null, Options.ReferenceHandler: null };
    }

    [UnconditionalSuppressMessage("Trimming", "IL2067", Justification = "A struct needs no constructor.")]
    public static object GetZero(Type type) => RuntimeHelpers.GetUninitializedObject(type);

    public override bool CanConvert(Type typeToConvert) => typeToConvert == type;

    public override ValueType Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        throw new NotSupportedException("This converter only writes.");

    public override void Write(Utf8JsonWriter writer, ValueType value, JsonSerializerOptions options)
    {
        if (_names is null || !_names.TryGetValue(value, out byte[]? data))
        {
            // The serializer's depth limit doesn't span nested calls.
            RuntimeHelpers.EnsureSufficientExecutionStack();
            Contract contract = _contract ??= CreateContract(options);
            data = JsonSerializer.SerializeToUtf8Bytes(value, contract.Json);
            data = data.AsSpan().SequenceEqual(contract.Zero) ? [.. data, Mark] : data;
            if (_names is not null && Enum.IsDefined(type, value))
            {
                _names[value] = data;
            }
        }

        writer.WriteRawValue(data, skipInputValidation: true);
    }

    private Contract CreateContract(JsonSerializerOptions options)
    {
        if (own is not null)
        {
            options = new JsonSerializerOptions(options);
            options.Converters.Insert(0, own);
        }

        JsonTypeInfo json = options.GetTypeInfo(type);
        try
        {
            return new Contract(json, JsonSerializer.SerializeToUtf8Bytes(GetZero(type), json));
        }
        catch (Exception)
        {
            // Not every type can write its zero, such as an enum that has no name for it.
            return new Contract(json, []);
        }
    }

    private sealed record Contract(JsonTypeInfo Json, byte[] Zero);
}
