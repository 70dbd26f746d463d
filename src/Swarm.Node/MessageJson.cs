// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>Serializes application messages for another host without silently losing members. Thread-safe.</summary>
public static class MessageJson
{
    internal const string NeedsReflection =
        "Reflection-based JSON serialization is required here. Use the overload that takes a JsonTypeInfo.";

    private static JsonSerializerOptions? _options;

    /// <summary>
    /// Creates a reflection-based contract that round-trips fields and read-only members, and requires non-optional constructor parameters.
    /// </summary>
    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    public static JsonTypeInfo<T> Create<T>() => (_options ??= CreateOptions()).GetTypeInfo<T>();

    /// <summary>
    /// Serializes every member that can be read back, and no computed one. Only what JSON requires is escaped, so the output is not safe to
    /// embed in HTML.
    /// </summary>
    /// <exception cref="ArgumentException">
    /// The value has a lone surrogate, or a derived type that is not declared with <c>JsonDerivedType</c> and a discriminator.
    /// </exception>
    public static ReadOnlyMemory<byte> Serialize<T>(T value, JsonTypeInfo<T> json) => json.ForStorage().Serialize(value);

    /// <summary>Deserializes a stored value that must not lose data, even if its type has changed since it was written.</summary>
    /// <exception cref="JsonException">The JSON is invalid or null, or has a value that the type would drop.</exception>
    public static T Deserialize<T>(ReadOnlyMemory<byte> data, JsonTypeInfo<T> json) => json.ForStorage().Deserialize(data);

    /// <summary>Checks that the output of <see cref="Serialize"/> deserializes to the value again, at any depth.</summary>
    /// <exception cref="ArgumentException">A read-only member or an item would be lost.</exception>
    public static void RequireRoundTrip<T>(T value, ReadOnlyMemory<byte> data, JsonTypeInfo<T> json) =>
        json.ForStorage().RequireRoundTrip(value, data);

    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    private static JsonSerializerOptions CreateOptions()
    {
        var options = new JsonSerializerOptions
        {
            IncludeFields = true,
            RespectRequiredConstructorParameters = true,
            TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { AddSetters } },
        };
        options.MakeReadOnly();
        return options;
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
