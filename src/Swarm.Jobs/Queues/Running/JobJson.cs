// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Swarm.Core.Internal;
using Swarm.Hosting;

namespace Swarm.Jobs;

/// <summary>Creates and checks the JSON contracts of job arguments and results. Thread-safe.</summary>
internal static class JobJson
{
    private static readonly HashSet<Type> Stacks =
    [
        typeof(Stack<>),
        typeof(ConcurrentStack<>),
        typeof(ImmutableStack<>),
        typeof(IImmutableStack<>),
        typeof(System.Collections.Stack),
    ];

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

        return options.GetTypeInfo<T>();
    }

    /// <exception cref="ArgumentException">The contract would lose or change some values.</exception>
    public static void RequireSafeArguments(JsonTypeInfo json)
    {
        if (FindProblem(json) is { } problem)
        {
            throw new ArgumentException(problem, nameof(json));
        }

        if (Find(json, static part => part.Kind == JsonTypeInfoKind.Enumerable && IsStack(part.Type)) is { } stack)
        {
            throw new ArgumentException(
                $"The job {json.Type.Name} contains a stack ({stack.Name}), which JSON reads back in reverse order. "
                    + "Use an array or a List<T>, or add a [JsonConverter] that preserves the order.",
                nameof(json)
            );
        }

        if (Find(json, HidesState) is { } hiding)
        {
            throw new ArgumentException(
                $"The job {json.Type.Name} contains a {hiding.Name}, which JSON doesn't store whole. "
                    + "Use a string, or a record that contains the collection, or add a [JsonConverter].",
                nameof(json)
            );
        }

        if (Find(json, OmitsFields) is { } partial)
        {
            throw new ArgumentException(
                $"The JSON contract for {json.Type.Name} omits the public fields of {partial.Name}. "
                    + "Add [JsonSourceGenerationOptions(IncludeFields = true)] to your JsonSerializerContext, or [JsonIgnore] to each field.",
                nameof(json)
            );
        }
    }

    /// <summary>Returns the reason a contract is unsafe for stored data, or null if it is safe.</summary>
    public static string? FindProblem(JsonTypeInfo json)
    {
        ArgumentNullException.ThrowIfNull(json);
        if (json.Options == _options || Find(json, static part => IsNumericEnum(part) || BoxesNumericEnums(part)) is not { } type)
        {
            return null;
        }

        if (type == typeof(object))
        {
            return $"The JSON contract for {json.Type.Name} has a value of type object, which would store an enum as a number. "
                + "Use a specific type, add [JsonSourceGenerationOptions(UseStringEnumConverter = true)] to your JsonSerializerContext, "
                + "or add a JobEnumConverter to reflection-based options.";
        }

        return $"The JSON contract for {json.Type.Name} stores the enum {type.Name} as a number, so adding a member could change the "
            + "meaning of stored jobs. Add [JsonSourceGenerationOptions(UseStringEnumConverter = true)] to your JsonSerializerContext, "
            + "or a JobEnumConverter to reflection-based options. "
            + $"To keep numbers, add [JsonConverter(typeof(JsonNumberEnumConverter<{type.Name}>))] to the enum or property.";
    }

    private static bool IsStack(Type? type) =>
        type is not null && (Stacks.Contains(type.IsGenericType ? type.GetGenericTypeDefinition() : type) || IsStack(type.BaseType));

    // A collection is stored as its items alone, and a StringBuilder as its length.
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A trimmed member is missed, but an untrimmed build reports it.")]
    private static bool HidesState(JsonTypeInfo json) =>
        json.Type == typeof(StringBuilder)
        || (
            json.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary
            && json.Type.GetProperties(BindingFlags.Public | BindingFlags.Instance).Any(IsOwnState)
        );

    private static bool IsOwnState(PropertyInfo property) =>
        property.GetMethod?.IsDefined(typeof(CompilerGeneratedAttribute)) == true
        && property.DeclaringType?.Namespace?.Split('.') is not (["System", ..] or ["Microsoft", "FSharp", ..])
        && !property.IsDefined(typeof(JsonIgnoreAttribute));

    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A trimmed field is missed, but an untrimmed build reports it.")]
    private static bool OmitsFields(JsonTypeInfo json) =>
        json is { Kind: JsonTypeInfoKind.Object, Options.IncludeFields: false }
        && json.Type.GetFields(BindingFlags.Public | BindingFlags.Instance)
            .Any(field =>
                !field.IsDefined(typeof(JsonIgnoreAttribute))
                && !json.Properties.Any(p => p.Get is not null && (p.AttributeProvider as FieldInfo)?.Name == field.Name)
            );

    private static bool IsNumericEnum(JsonTypeInfo json) =>
        json.Type.IsEnum && !json.Type.IsDefined(typeof(JsonConverterAttribute), inherit: false) && WritesNumber(json);

    // An object can hold any enum, so the contract needs a rule for all of them. DayOfWeek stands in for an arbitrary one.
    private static bool BoxesNumericEnums(JsonTypeInfo json) =>
        json.Type == typeof(object)
        && !json.Options.Converters.Any(static converter => converter.CanConvert(typeof(DayOfWeek)))
        && json.OriginatingResolver?.GetType().GetCustomAttribute<JsonSourceGenerationOptionsAttribute>()?.UseStringEnumConverter != true;

    private static Type? Find(JsonTypeInfo json, Func<JsonTypeInfo, bool> matches) =>
        JsonContracts.GetParts(json).FirstOrDefault(matches)?.Type;

    // The built-in converters do not expose their mode.
    private static bool WritesNumber(JsonTypeInfo json) =>
        Enum.GetValuesAsUnderlyingType(json.Type) is { Length: > 0 } values
        && JsonSerializer.SerializeToElement(Enum.ToObject(json.Type, values.GetValue(0)!), json).ValueKind == JsonValueKind.Number;
}
