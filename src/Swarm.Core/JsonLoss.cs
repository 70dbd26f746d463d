// SPDX-License-Identifier: Apache-2.0
using System.Collections;
using System.ComponentModel;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Swarm.Core.Internal;

/// <summary>Finds values that System.Text.Json silently drops, by comparing stored JSON with a contract and an object. Thread-safe.</summary>
/// <remarks>The serializer's own <see cref="JsonUnmappedMemberHandling.Disallow"/> would also reject members that hold no data.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class JsonLoss
{
    // What the defaults of string, char, Guid and the time types look like.
    private static readonly HashSet<string> DefaultStrings =
    [
        "",
        "\0",
        "00000000-0000-0000-0000-000000000000",
        "00:00:00",
        "0001-01-01",
        "0001-01-01T00:00:00",
        "0001-01-01T00:00:00+00:00",
    ];

    /// <summary>Describes the first difference between JSON and an object, or returns null if nothing is lost.</summary>
    /// <param name="data">The JSON.</param>
    /// <param name="value">The object that was serialized to <paramref name="data"/>, or deserialized from it.</param>
    /// <param name="json">The object's contract.</param>
    /// <param name="isFresh">
    /// Whether the JSON was just written. Only then can computed properties be compared, because time and new code change them.
    /// </param>
    public static string? Find(ReadOnlyMemory<byte> data, object? value, JsonTypeInfo json, bool isFresh)
    {
        ArgumentNullException.ThrowIfNull(json);
        JsonDocumentOptions options = new()
        {
            MaxDepth = json.Options.MaxDepth,
            AllowTrailingCommas = true,
            CommentHandling = JsonCommentHandling.Skip,
        };
        using var document = JsonDocument.Parse(data, options);
        return Find(document.RootElement, value, json, isFresh);
    }

    private static bool IsReadOnly(JsonPropertyInfo member) => member is { Get: not null, Set: null, AssociatedParameter: null };

    private static string? Find(JsonElement stored, object? value, JsonTypeInfo json, bool isFresh) =>
        json.Kind switch
        {
            JsonTypeInfoKind.Object when stored.ValueKind == JsonValueKind.Object => FindInObject(
                stored,
                value,
                SelectDerivedType(stored, json),
                isFresh
            ),
            JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary => FindInItems(stored, value, json, isFresh),
            _ => null,
        };

    private static string? FindInObject(JsonElement stored, object? value, (JsonTypeInfo Json, JsonTypeInfo Declared) type, bool isFresh)
    {
        (JsonTypeInfo json, JsonTypeInfo declared) = type;
        if (isFresh && value is not null && declared.PolymorphismOptions is null && value.GetType() != json.Type)
        {
            return $"a {value.GetType().Name} would be read back as a {json.Type.Name}. Add [JsonDerivedType] to {json.Type.Name}";
        }

        string? unknown = null;
        foreach (JsonProperty property in stored.EnumerateObject())
        {
            if (FindMember(json, property.Name) is { } member)
            {
                if (FindInMember(property.Value, value, json, member, isFresh) is { } loss)
                {
                    return loss;
                }
            }
            else if (!IsMetadata(property.Name, declared) && !AcceptsUnknownMembers(json))
            {
                unknown = property.Name;
                if (!IsDefault(property.Value))
                {
                    return $"{json.Type.Name} has no member for the stored '{unknown}'. Restore it, or name it with [JsonPropertyName]. "
                        + "To discard such values, add [JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Skip)] to the type";
                }
            }
        }

        // A member that was omitted as a default comes back with its initial value.
        if (
            isFresh
            && value is not null
            && !stored.TryGetProperty("$ref", out _)
            && FindInitializedMember(stored, value, json) is { } omitted
        )
        {
            return $"{json.Type.Name}.{omitted} is omitted from the JSON, and would be read back with its initial value. Always write it";
        }

        // A stored false or zero is still lost if its member was renamed, and the new member starts out with another value.
        return unknown is not null && value is not null && FindInitializedMember(stored, value, json) is { } added
            ? $"{json.Type.Name} has no member for the stored '{unknown}', and its '{added}' would get another value. "
                + "If that is a rename, keep the stored name with [JsonPropertyName]. "
                + "If not, add [JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Skip)] to the type"
            : null;
    }

    private static string? FindInMember(JsonElement stored, object? owner, JsonTypeInfo json, JsonPropertyInfo member, bool isFresh)
    {
        JsonObjectCreationHandling creation = member.ObjectCreationHandling
            ?? json.PreferredPropertyObjectCreationHandling
            ?? json.Options.PreferredObjectCreationHandling;
        bool isPopulated =
            creation == JsonObjectCreationHandling.Populate && stored.ValueKind is JsonValueKind.Object or JsonValueKind.Array;
        if (!IsReadOnly(member) || isPopulated)
        {
            return member.CustomConverter is null && FindComposite(json, member.PropertyType) is { } nested
                ? Find(stored, owner is null ? null : member.Get?.Invoke(owner), nested, isFresh)
                : null;
        }

        if (owner is null || json.Options.ReferenceHandler == ReferenceHandler.Preserve || (!isFresh && IsComputed(member)))
        {
            return null;
        }

        // A value that differs each time it is read, such as an age, can't be state.
        JsonElement actual = SerializeMember(owner, json, member);
        return !AreEqual(stored, actual) && AreEqual(actual, SerializeMember(owner, json, member))
            ? $"{json.Type.Name}.{member.Name} is written to JSON, but can't be read back. "
                + "Give it a public setter, a constructor parameter or [JsonIgnore], or add a [JsonConverter] for the type"
            : null;
    }

    private static string? FindInItems(JsonElement stored, object? value, JsonTypeInfo json, bool isFresh)
    {
        // The items of other collections may come back in another order, so they are only compared with their contract.
        bool isOrdered = value is IList || value?.GetType().Namespace == typeof(List<>).Namespace;
        IEnumerable? values = value is IDictionary dictionary ? dictionary.Values : value as IEnumerable;

        // A set or dictionary merges the items that its comparer finds equal, and a populated list keeps its initial ones.
        int? count = isOrdered ? (values as ICollection)?.Count ?? values?.Cast<object?>().Count() : (value as ICollection)?.Count;
        if (count is not null && json.Options.ReferenceHandler is null && count != GetItems(stored, json).Count())
        {
            return $"{GetItems(stored, json).Count()} stored items would be read back as {count}, in a {json.Type.Name}. Use an array or a List<T>";
        }

        if (FindComposite(json, json.ElementType!) is not { } item)
        {
            return null;
        }

        using IEnumerator<object?> items = (isOrdered && values is not null ? values.Cast<object?>() : []).GetEnumerator();
        foreach (JsonElement element in GetItems(stored, json))
        {
            object? current = items.MoveNext() && item.Type.IsInstanceOfType(items.Current) ? items.Current : null;
            if (Find(element, current, item, isFresh) is { } loss)
            {
                return loss;
            }
        }

        return null;
    }

    private static IEnumerable<JsonElement> GetItems(JsonElement stored, JsonTypeInfo json) =>
        stored.ValueKind switch
        {
            JsonValueKind.Array => stored.EnumerateArray(),
            JsonValueKind.Object when json.Kind == JsonTypeInfoKind.Dictionary => stored
                .EnumerateObject()
                .Where(entry => !IsMetadata(entry.Name, json))
                .Select(static entry => entry.Value),
            JsonValueKind.Object when stored.TryGetProperty("$values", out JsonElement values) => GetItems(values, json),
            _ => [],
        };

    private static string? FindInitializedMember(JsonElement stored, object value, JsonTypeInfo json)
    {
        HashSet<JsonPropertyInfo?> present = [.. stored.EnumerateObject().Select(property => FindMember(json, property.Name))];
        return json
            .Properties.Where(member => member.Get is not null && !IsReadOnly(member) && !present.Contains(member))
            .FirstOrDefault(member => !IsDefault(SerializeMember(value, json, member)))
            ?.Name;
    }

    private static (JsonTypeInfo Json, JsonTypeInfo Declared) SelectDerivedType(JsonElement stored, JsonTypeInfo json)
    {
        if (json.PolymorphismOptions is { } types && stored.TryGetProperty(types.TypeDiscriminatorPropertyName, out JsonElement name))
        {
            object discriminator = name.ValueKind == JsonValueKind.Number ? name.GetInt32() : name.ToString();
            if (types.DerivedTypes.FirstOrDefault(type => discriminator.Equals(type.TypeDiscriminator)).DerivedType is { } derived)
            {
                return (json.Options.GetTypeInfo(derived), json);
            }
        }

        return (json, json);
    }

    // A member with [JsonIgnore] has no accessors.
    private static JsonPropertyInfo? FindMember(JsonTypeInfo json, string name)
    {
        StringComparison rule = json.Options.PropertyNameCaseInsensitive ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;
        return json.Properties.FirstOrDefault(member =>
            member.Name.Equals(name, rule) && (member.Get is not null || member.Set is not null)
        );
    }

    private static JsonTypeInfo? FindComposite(JsonTypeInfo json, Type type) =>
        json.Options.TryGetTypeInfo(Nullable.GetUnderlyingType(type) ?? type, out JsonTypeInfo? found)
        && found.Kind != JsonTypeInfoKind.None
            ? found
            : null;

    private static bool AcceptsUnknownMembers(JsonTypeInfo json) =>
        json.UnmappedMemberHandling == JsonUnmappedMemberHandling.Skip || json.Properties.Any(static member => member.IsExtensionData);

    private static bool IsMetadata(string name, JsonTypeInfo json) =>
        name == json.PolymorphismOptions?.TypeDiscriminatorPropertyName
        || (json.Options.ReferenceHandler is not null && name is "$id" or "$ref");

    private static bool IsComputed(JsonPropertyInfo member) =>
        member.AttributeProvider is not FieldInfo
        && (member.AttributeProvider as PropertyInfo)?.GetMethod?.IsDefined(typeof(CompilerGeneratedAttribute)) != true;

    // The owner's contract applies the member's converter and number format.
    private static JsonElement SerializeMember(object owner, JsonTypeInfo json, JsonPropertyInfo member) =>
        JsonSerializer.SerializeToElement(owner, json).TryGetProperty(member.Name, out JsonElement value) ? value : default;

    private static bool AreEqual(JsonElement left, JsonElement right) =>
        left.ValueKind == JsonValueKind.Undefined || right.ValueKind == JsonValueKind.Undefined
            ? IsDefault(left) && IsDefault(right)
            : JsonElement.DeepEquals(left, right);

    private static bool IsDefault(JsonElement value) =>
        value.ValueKind switch
        {
            JsonValueKind.True => false,
            JsonValueKind.Number => value.TryGetDouble(out double number) && number == 0,
            JsonValueKind.String => DefaultStrings.Contains(value.ToString()),
            JsonValueKind.Array => value.GetArrayLength() == 0,
            JsonValueKind.Object => value.GetPropertyCount() == 0,
            _ => true,
        };
}
