// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using System.Text.Unicode;

namespace Swarm.Raft.Hosting;

/// <summary>JSON settings that fail where the serializer's defaults would silently drop data.</summary>
internal static class CommandJson
{
    internal const string NeedsReflection = "Pass a JsonSerializerContext to the constructor for trimming and Native AOT.";

    internal static JsonSerializerOptions CreateOptions(JsonSerializerOptions source, IJsonTypeInfoResolver resolver) =>
        new(source)
        {
            IncludeFields = true,
            RespectNullableAnnotations = true,
            UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
            NumberHandling = source.NumberHandling | JsonNumberHandling.AllowNamedFloatingPointLiterals,
            TypeInfoResolver = resolver.WithAddedModifier(RejectUndeclaredSubtypes),
            Converters =
            {
                new UntypedValueRejecter(),
                new CheckedConverter<DateTime>(JsonMetadataServices.DateTimeConverter, RejectLocalTime),
                new CheckedConverter<string?>(JsonMetadataServices.StringConverter, static text => RejectLoneSurrogates(text.AsSpan())),
                new CheckedConverter<char>(JsonMetadataServices.CharConverter, static character => RejectLoneSurrogates([character])),
            },
        };

    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    internal static JsonSerializerOptions CreateReflectionOptions(JsonSerializerOptions source)
    {
        IJsonTypeInfoResolver resolver = source.TypeInfoResolver ?? new DefaultJsonTypeInfoResolver();
        resolver = resolver.WithAddedModifier(RejectHiddenData).WithAddedModifier(RejectExtraData);
        JsonSerializerOptions options = CreateOptions(source, resolver);
        options.Converters.Add(new JsonStringEnumConverter());
        options.MakeReadOnly();
        return options;
    }

    /// <summary>Deserializes a value, and checks that it serializes back to the same JSON.</summary>
    internal static T ReadLossless<T>(ReadOnlyMemory<byte> json, JsonTypeInfo<T> type)
    {
        T value = JsonSerializer.Deserialize(json.Span, type)!;
        byte[] again = JsonSerializer.SerializeToUtf8Bytes(value, type);
        if (json.Span.SequenceEqual(again))
        {
            return value;
        }

        // A dictionary may enumerate the same content in a different order.
        using JsonDocument before = JsonDocument.Parse(json);
        using JsonDocument after = JsonDocument.Parse(again.AsMemory());
        return JsonElement.DeepEquals(before.RootElement, after.RootElement)
            ? value
            : throw new JsonException(
                "The value changed. Give each property a public setter or a matching constructor parameter. "
                    + "For a framework type such as Stack<T>, use another type or a JsonConverter."
            );
    }

    /// <summary>Inspects types instead of values, so it finds the problem even while the state is still empty.</summary>
    internal static void RejectPrivateSetters(Type? type, JsonSerializerOptions options, HashSet<Type> visited)
    {
        if (type is null || !visited.Add(type) || !options.TryGetTypeInfo(type, out JsonTypeInfo? info))
        {
            return;
        }

        RejectPrivateSetters(info.ElementType, options, visited);
        foreach (JsonDerivedType derived in info.PolymorphismOptions?.DerivedTypes ?? [])
        {
            RejectPrivateSetters(derived.DerivedType, options, visited);
        }

        // An abstract type is read through the constructors of its subtypes.
        foreach (JsonPropertyInfo property in info.Properties.Where(p => p.Get is not null && !type.IsAbstract))
        {
            if (
                property.Set is null
                && property.AssociatedParameter is null
                && property.AttributeProvider is PropertyInfo member
                && member.CanWrite
            )
            {
                throw new JsonException($"{type}.{member.Name} cannot be restored. Make its setter public, or mark it [JsonInclude].");
            }

            if (property.CustomConverter is null)
            {
                RejectPrivateSetters(property.PropertyType, options, visited);
            }
        }
    }

    private static void RejectLocalTime(DateTime value)
    {
        if (value.Kind == DateTimeKind.Local)
        {
            throw new JsonException("Each member would convert a local DateTime to its own time zone. Use UTC or DateTimeOffset.");
        }
    }

    private static void RejectLoneSurrogates(ReadOnlySpan<char> text)
    {
        if (!Utf16.IsValid(text))
        {
            throw new JsonException("JSON cannot store a lone surrogate. Keep surrogate pairs together, or use a byte array.");
        }
    }

    private static bool IsFrameworkType(Type? type) => type?.FullName?.StartsWith("System.", StringComparison.Ordinal) == true;

    private static void RejectUndeclaredSubtypes(JsonTypeInfo info)
    {
        if (info.Kind != JsonTypeInfoKind.Object || info.Type.IsSealed)
        {
            return;
        }

        // A declared subtype is serialized with its own contract, so it never reaches the callback of its base type.
        info.OnSerializing += value =>
        {
            if (value.GetType() != info.Type)
            {
                throw new JsonException($"Add [JsonDerivedType] with a type discriminator for {value.GetType()} to {info.Type}.");
            }
        };

        if (info.PolymorphismOptions?.DerivedTypes.Any(d => d.TypeDiscriminator is null && d.DerivedType != info.Type) == true)
        {
            throw new NotSupportedException($"Each [JsonDerivedType] on {info.Type} needs a type discriminator.");
        }
    }

    [RequiresUnreferencedCode(NeedsReflection)]
    private static void RejectHiddenData(JsonTypeInfo info)
    {
        if (info.Kind != JsonTypeInfoKind.Object || Nullable.GetUnderlyingType(info.Type) is not null)
        {
            return;
        }

        foreach (MemberInfo member in info.Type.GetMembers(BindingFlags.Instance | BindingFlags.NonPublic))
        {
            // Private fields are left alone, because they usually back a public property.
            bool holdsData = member switch
            {
                FieldInfo variable => variable.IsAssembly,
                PropertyInfo { SetMethod: { } setter } => setter.IsDefined(typeof(CompilerGeneratedAttribute)),
                _ => false,
            };
            if (holdsData && !member.IsDefined(typeof(JsonIncludeAttribute)) && !member.IsDefined(typeof(JsonIgnoreAttribute)))
            {
                string problem = IsFrameworkType(member.DeclaringType)
                    ? $"JSON cannot store {info.Type}. Use another type or a JsonConverter."
                    : $"Make {info.Type}.{member.Name} public, or mark it [JsonInclude] or [JsonIgnore].";
                info.OnSerializing += _ => throw new JsonException(problem);
            }
        }
    }

    [RequiresUnreferencedCode(NeedsReflection)]
    private static void RejectExtraData(JsonTypeInfo info)
    {
        if (info.Kind is not (JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary))
        {
            return;
        }

        foreach (MemberInfo member in info.Type.GetMembers(BindingFlags.Instance | BindingFlags.Public))
        {
            bool holdsData =
                member is FieldInfo || (member as PropertyInfo)?.GetMethod?.IsDefined(typeof(CompilerGeneratedAttribute)) == true;
            if (holdsData && !IsFrameworkType(member.DeclaringType) && !member.IsDefined(typeof(JsonIgnoreAttribute)))
            {
                string problem = $"JSON stores only the items of {info.Type}. Move {member.Name} to another type, or mark it [JsonIgnore].";
                info.OnSerializing += _ => throw new JsonException(problem);
            }
        }
    }

    private sealed class CheckedConverter<T>(JsonConverter<T> inner, Action<T> check) : JsonConverter<T>
    {
        public override T? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            inner.Read(ref reader, typeToConvert, options);

        public override T ReadAsPropertyName(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            inner.ReadAsPropertyName(ref reader, typeToConvert, options);

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options)
        {
            check(value);
            inner.Write(writer, value, options);
        }

        public override void WriteAsPropertyName(Utf8JsonWriter writer, [DisallowNull] T value, JsonSerializerOptions options)
        {
            check(value);
            inner.WriteAsPropertyName(writer, value, options);
        }
    }

    private sealed class UntypedValueRejecter : JsonConverter<object>
    {
        private const string ErrorMessage = "A value declared as 'object' loses its type. Declare a specific type.";

        public override object Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            throw new JsonException(ErrorMessage);

        public override void Write(Utf8JsonWriter writer, object value, JsonSerializerOptions options) =>
            throw new JsonException(ErrorMessage);
    }
}
