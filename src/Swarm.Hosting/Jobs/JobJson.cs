// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Swarm.Hosting;

/// <summary>The default JSON of jobs. With the defaults of .NET, a handler would silently get null or 0 for some members.</summary>
internal static class JobJson
{
    public const string NeedsReflection = "JSON needs reflection here. Use the overload with a JsonTypeInfo.";

    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    public static JsonTypeInfo<T> Create<T>()
    {
        var options = new JsonSerializerOptions
        {
            IncludeFields = true,
            RespectRequiredConstructorParameters = true,
            TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { AddSetters } },
        };
        options.MakeReadOnly();
        return (JsonTypeInfo<T>)options.GetTypeInfo(typeof(T));
    }

    // JSON writes members without a public setter, but does not read them.
    [RequiresUnreferencedCode(NeedsReflection)]
    private static void AddSetters(JsonTypeInfo type)
    {
        foreach (JsonPropertyInfo member in type.Properties.Where(static member => member is { Get: not null, Set: null }))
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
