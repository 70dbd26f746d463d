// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Swarm.Raft;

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
            Converters = { new UntypedValueRejecter() },
        };

    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    internal static JsonSerializerOptions CreateReflectionOptions(JsonSerializerOptions source)
    {
        IJsonTypeInfoResolver resolver = source.TypeInfoResolver ?? new DefaultJsonTypeInfoResolver();
        JsonSerializerOptions options = CreateOptions(source, resolver.WithAddedModifier(RejectHiddenData));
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
            : throw new JsonException("The value changed. Give each property a public setter or a matching constructor parameter.");
    }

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
                info.OnSerializing += _ =>
                    throw new JsonException($"Make {info.Type}.{member.Name} public, or mark it [JsonInclude] or [JsonIgnore].");
            }
        }
    }

    private sealed class UntypedValueRejecter : JsonConverter<object>
    {
        private const string Problem = "A value declared as 'object' loses its type. Declare a specific type.";

        public override object Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            throw new JsonException(Problem);

        public override void Write(Utf8JsonWriter writer, object value, JsonSerializerOptions options) => throw new JsonException(Problem);
    }
}
