// SPDX-License-Identifier: Apache-2.0
using System.Collections;
using System.Reflection;
using System.Text.Json.Serialization.Metadata;

namespace Swarm.EngineApi.Json;

/// <summary>
/// Leaves a property out of the JSON text if it is empty, as Go does with the option <c>omitempty</c>: null, false, 0, an empty text, or a
/// collection without items. A nullable number is empty only if it is null. Objects are empty only if they are null. On a class, it
/// applies to all properties.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Property)]
internal sealed class OmitEmptyAttribute : Attribute
{
    /// <summary>Applies the attributes of a type. Use it as a modifier of a type resolver.</summary>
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
