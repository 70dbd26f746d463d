// SPDX-License-Identifier: Apache-2.0
using System.Collections;
using System.Reflection;
using System.Text.Json.Serialization.Metadata;

namespace Swarm.EngineApi.Json;

/// <summary>
/// Omits a property from the JSON if it is null, false, 0, or an empty string or collection, like Go's <c>omitempty</c>. Nullable numbers
/// and objects are omitted only when null. On a class, it applies to all properties.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Property)]
internal sealed class OmitEmptyAttribute : Attribute
{
    /// <summary>A type info resolver modifier that applies this attribute.</summary>
    public static void Apply(JsonTypeInfo type)
    {
        foreach (JsonPropertyInfo property in type.Properties)
        {
            if (IsDefinedOn(type.Type) || IsDefinedOn(property.AttributeProvider))
            {
                property.ShouldSerialize = Nullable.GetUnderlyingType(property.PropertyType) is null
                    ? static (_, value) => HasContent(value)
                    : static (_, value) => value is not null;
            }
        }
    }

    private static bool IsDefinedOn(ICustomAttributeProvider? member) =>
        member?.IsDefined(typeof(OmitEmptyAttribute), inherit: false) == true;

    private static bool HasContent(object? value) =>
        value switch
        {
            null => false,
            string text => text.Length > 0,
            ICollection items => items.Count > 0,
            bool flag => flag,
            int number => number != 0,
            uint number => number != 0,
            long number => number != 0,
            ulong number => number != 0,
            float number => number != 0,
            _ => true,
        };
}
