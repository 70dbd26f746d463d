// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Swarm.Hosting;

namespace Swarm.Jobs;

/// <summary>Creates and checks the JSON contracts of job arguments and results. Thread-safe.</summary>
internal static class JobJson
{
    private static JsonSerializerOptions? _options;

    [RequiresUnreferencedCode(JobCatalog.NeedsReflection)]
    [RequiresDynamicCode(JobCatalog.NeedsReflection)]
    public static JsonTypeInfo<T> Create<T>()
    {
        if (_options is not { } options)
        {
            options = new JsonSerializerOptions(MessageJson.Create<string>().Options) { Converters = { new JobEnumConverter() } };
            options.MakeReadOnly();
            _options = options;
        }

        return (JsonTypeInfo<T>)options.GetTypeInfo(typeof(T));
    }

    /// <exception cref="ArgumentException">The contract writes an enum as a number, and no converter asks for that.</exception>
    public static void RequireNamedEnums(JsonTypeInfo json)
    {
        if (FindProblem(json) is { } problem)
        {
            throw new ArgumentException(problem, nameof(json));
        }
    }

    /// <summary>Explains why a contract is unsafe for stored data. Null if it is safe.</summary>
    public static string? FindProblem(JsonTypeInfo json)
    {
        ArgumentNullException.ThrowIfNull(json);
        if (json.Options == _options || FindNumericEnum(json, []) is not { } type)
        {
            return null;
        }

        return $"The JSON contract for {json.Type.Name} stores the enum {type.Name} as a number, so adding a member could change the "
            + "meaning of stored jobs. Add [JsonSourceGenerationOptions(UseStringEnumConverter = true)] to your JsonSerializerContext, "
            + "or a JobEnumConverter to reflection-based options. "
            + $"To keep numbers, add [JsonConverter(typeof(JsonNumberEnumConverter<{type.Name}>))] to the enum or property.";
    }

    private static Type? FindNumericEnum(JsonTypeInfo json, HashSet<Type> seen)
    {
        if (json.Options.Converters.Any(converter => converter.CanConvert(json.Type)))
        {
            return null;
        }

        if (json.Type.IsEnum)
        {
            return !json.Type.IsDefined(typeof(JsonConverterAttribute), inherit: false) && WritesNumber(json) ? json.Type : null;
        }

        // Dictionary keys are always written by name.
        List<Type?> parts = [Nullable.GetUnderlyingType(json.Type), json.ElementType];
        parts.AddRange(json.Properties.Where(static p => p is { CustomConverter: null, Get: not null }).Select(static p => p.PropertyType));
        if (json.PolymorphismOptions is { } polymorphism)
        {
            parts.AddRange(polymorphism.DerivedTypes.Select(static derived => derived.DerivedType));
        }

        foreach (Type part in parts.OfType<Type>().Where(seen.Add))
        {
            if (json.Options.TryGetTypeInfo(part, out JsonTypeInfo? nested) && FindNumericEnum(nested, seen) is { } found)
            {
                return found;
            }
        }

        return null;
    }

    // The built-in converters do not expose their mode.
    private static bool WritesNumber(JsonTypeInfo json) =>
        Enum.GetValuesAsUnderlyingType(json.Type) is { Length: > 0 } values
        && JsonSerializer.SerializeToElement(Enum.ToObject(json.Type, values.GetValue(0)!), json).ValueKind == JsonValueKind.Number;
}
