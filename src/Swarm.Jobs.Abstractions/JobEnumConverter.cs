// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Swarm.Jobs;

/// <summary>Stores enums by name, so that adding or reordering members cannot change the meaning of a stored job. Thread-safe.</summary>
/// <remarks>
/// Job arguments and results use it by default. Reading a number or an unknown name throws a <see cref="JsonException"/>, and writing an
/// unnamed value throws an <see cref="ArgumentException"/>. Enums and properties with a <see cref="JsonConverterAttribute"/> are exempt.
/// </remarks>
[RequiresUnreferencedCode(JobResult.NeedsReflection)]
[RequiresDynamicCode(JobResult.NeedsReflection)]
public sealed class JobEnumConverter : JsonConverterFactory
{
    /// <inheritdoc/>
    public override bool CanConvert(Type typeToConvert)
    {
        ArgumentNullException.ThrowIfNull(typeToConvert);
        return typeToConvert.IsEnum && !typeToConvert.IsDefined(typeof(JsonConverterAttribute), inherit: false);
    }

    /// <inheritdoc/>
    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options)
    {
        JsonConverter names = new JsonStringEnumConverter(allowIntegerValues: false).CreateConverter(typeToConvert, options);
        return (JsonConverter)Activator.CreateInstance(typeof(ByName<>).MakeGenericType(typeToConvert), names)!;
    }

    private sealed class ByName<T>(JsonConverter<T> names) : JsonConverter<T>
        where T : struct, Enum
    {
        private readonly bool _isFlags = typeof(T).IsDefined(typeof(FlagsAttribute), inherit: false);

        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            _isFlags && reader.TokenType == JsonTokenType.String && reader.ValueTextEquals(""u8) ? default : ReadName(ref reader, options);

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options)
        {
            // An empty set of flags is valid even if the enum has no None member.
            if (_isFlags && value.Equals(default(T)) && !Enum.IsDefined(value))
            {
                writer.WriteStringValue("");
                return;
            }

            names.Write(writer, RequireName(value), options);
        }

        public override T ReadAsPropertyName(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            ReadName(ref reader, options);

        public override void WriteAsPropertyName(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            names.WriteAsPropertyName(writer, RequireName(value), options);

        private static T RequireName(T value) =>
            value.ToString() != value.ToString("D")
                ? value
                : throw new ArgumentException(
                    $"Jobs store enums by name, but {typeof(T).Name} has no name for {value}. Use a defined value, or add "
                        + $"[JsonConverter(typeof(JsonNumberEnumConverter<{typeof(T).Name}>))] to store numbers."
                );

        private T ReadName(ref Utf8JsonReader reader, JsonSerializerOptions options)
        {
            try
            {
                return reader.TokenType == JsonTokenType.PropertyName
                    ? names.ReadAsPropertyName(ref reader, typeof(T), options)
                    : names.Read(ref reader, typeof(T), options);
            }
            catch (JsonException) when (reader.TokenType is JsonTokenType.String or JsonTokenType.PropertyName)
            {
                throw new JsonException(
                    $"The enum {typeof(T).Name} has no member named '{reader.GetString()}'. If it was renamed, keep that name with [JsonStringEnumMemberName]."
                );
            }
        }
    }
}
