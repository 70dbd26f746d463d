// SPDX-License-Identifier: Apache-2.0
using System.Collections;
using System.Reflection;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Swarm.Core.Internal;

/// <summary>Finds a stored value that a contract has no place for. A zero isn't one, and neither is an ignored member.</summary>
/// <remarks>The serializer's own <see cref="JsonUnmappedMemberHandling.Disallow"/> would also reject members that hold no data.</remarks>
internal sealed class JsonLoss(ReadOnlyMemory<byte> data, bool allowsExtraMembers)
{
    private const string Discard = "add [JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Skip)] to the type";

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

    /// <summary>Describes the first loss and its remedy, or returns null if there is none.</summary>
    public static string? Find(ReadOnlyMemory<byte> data, JsonTypeInfo json, bool allowsExtraMembers)
    {
        JsonDocumentOptions options = new()
        {
            MaxDepth = json.Options.MaxDepth,
            AllowTrailingCommas = true,
            CommentHandling = JsonCommentHandling.Skip,
        };
        using var document = JsonDocument.Parse(data, options);
        return new JsonLoss(data, allowsExtraMembers).Find(document.RootElement, json);
    }

    private string? Find(JsonElement stored, Type type, JsonTypeInfo owner) =>
        stored.ValueKind is JsonValueKind.Object or JsonValueKind.Array && owner.Options.TryGetTypeInfo(type, out JsonTypeInfo? json)
            ? Find(stored, json)
            : null;

    private string? Find(JsonElement stored, JsonTypeInfo json) =>
        json.Kind switch
        {
            JsonTypeInfoKind.None => null,
            _ when JsonContracts.IsOptional(json) => Find(stored, json.ElementType!, json),
            JsonTypeInfoKind.Union => Read(stored, json) is { } union && json.UnionDeconstructor!(union).CaseType is { } type
                ? Find(stored, type, json)
                : null,
            JsonTypeInfoKind.Object when stored.ValueKind != JsonValueKind.Object => null,
            JsonTypeInfoKind.Object => JsonContracts.IsFSharpUnion(json) ? FindInFSharpUnion(stored, json) : FindInObject(stored, json),
            _ => FindInItems(stored, json, JsonContracts.IsSimple(json) ? null : Read(stored, json)),
        };

    private string? FindInObject(JsonElement stored, JsonTypeInfo declared)
    {
        JsonTypeInfo json = SelectDerivedType(stored, declared);
        List<JsonPropertyInfo> missing = [.. json.Properties];
        List<JsonProperty> unknown = [];
        foreach (JsonProperty property in stored.EnumerateObject())
        {
            if (FindMember(json, property.Name) is not { } member)
            {
                unknown.AddRange(IsMetadata(property.Name, declared) || AcceptsUnknownMembers(json) ? [] : [property]);
                continue;
            }

            missing.Remove(member);
            if (FindInMember(property.Value, stored, json, member) is { } loss)
            {
                return loss;
            }
        }

        missing.RemoveAll(member => !JsonContracts.IsStored(member, json) || member.IsExtensionData);

        // With [<CLIMutable>], the serializer would leave a list null.
        bool isFSharp = missing.Count > 0 && JsonContracts.IsFSharpRecord(json);
        List<JsonPropertyInfo> needed = missing.FindAll(member =>
            member.IsRequired || (isFSharp && !JsonContracts.IsFSharpOption(member.PropertyType))
        );
        JsonPropertyInfo? required = needed.FirstOrDefault();
        if (unknown.Count == 0 || (allowsExtraMembers && missing.Count == 0))
        {
            return required is null || stored.TryGetProperty("$ref", out _)
                ? null
                : $"nothing is stored for {string.Join(" or ", needed.Select(member => $"{json.Type.Name}.{member.Name}"))}. "
                    + (isFSharp ? "Make it an option" : "Make it optional, with a default value");
        }

        // Even a zero is lost if its member was renamed, and the new member starts out with another value.
        object? owner = missing.Count > 0 ? Read(stored, declared) : null;
        JsonPropertyInfo? added = required ?? missing.Find(member => owner is not null && !IsZero(member.Get!(owner)));
        int lost = unknown.FindIndex(property => !IsZero(property.Value));
        return lost < 0 && added is null ? null : Describe(json, unknown[Math.Max(lost, 0)].Name, added ?? missing.FirstOrDefault());
    }

    private static string Describe(JsonTypeInfo json, string stored, JsonPropertyInfo? added)
    {
        string problem = $"{json.Type.Name} has no member for the stored '{stored}'";
        if (added is null)
        {
            return $"{problem}. Restore it, or name it with [JsonPropertyName]. To discard such values, {Discard}";
        }

        if (JsonContracts.IsFSharpRecord(json))
        {
            return $"{problem}, and nothing is stored for '{added.Name}'. If that is a rename, mark the new field with "
                + $"[<JsonPropertyName(\"{stored}\")>]. Otherwise, or to read both names, keep both fields as options";
        }

        string name = (added.AttributeProvider as MemberInfo)?.Name ?? added.Name;
        return $"{problem}, and nothing is stored for '{added.Name}'. If that is a rename, [JsonPropertyName] reads only one of the names. "
            + $"To read both, give {name} a default value, and add: public {Format(added.PropertyType)} {stored} {{ init => {name} = value; }}. "
            + $"If it isn't, {Discard}";
    }

    private static string Format(Type type) =>
        type.IsGenericType ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GenericTypeArguments.Select(Format))}>" : type.Name;

    private string? FindInMember(JsonElement stored, JsonElement owner, JsonTypeInfo json, JsonPropertyInfo member)
    {
        if (JsonContracts.IsPopulated(member, json) && json.Options.GetTypeInfo(member.PropertyType) is { ElementType: not null } items)
        {
            return FindInItems(stored, items, Read(owner, json) is { } populated ? member.Get?.Invoke(populated) : null);
        }

        if (member.Set is not null || JsonContracts.IsStored(member, json))
        {
            return member.CustomConverter is null ? Find(stored, member.PropertyType, json) : null;
        }

        // Earlier releases also stored computed members, whose values change with time and new code.
        return
            JsonContracts.IsAutomatic(member)
            && !JsonContracts.IsIgnored(member)
            && Read(owner, json) is { } value
            && JsonSerializer.SerializeToElement(value, json).TryGetProperty(member.Name, out JsonElement actual)
            && !JsonElement.DeepEquals(stored, actual)
            ? $"{json.Type.Name}.{member.Name} can't be read back. Give it a public setter, a constructor parameter or [JsonIgnore]"
            : null;
    }

    private string? FindInFSharpUnion(JsonElement stored, JsonTypeInfo json)
    {
        if (Read(stored, json) is not { } value)
        {
            return null;
        }

        JsonElement again = JsonSerializer.SerializeToElement(value, json);
        foreach (JsonProperty property in stored.EnumerateObject())
        {
            PropertyInfo? field = JsonContracts
                .GetFSharpCaseFields(value.GetType())
                .FirstOrDefault(field => field.Name.Equals(property.Name, StringComparison.OrdinalIgnoreCase));
            bool isKept = again.ValueKind == JsonValueKind.Object ? again.TryGetProperty(property.Name, out _) : property.Name[0] == '$';
            if (!isKept && !allowsExtraMembers && !IsZero(property.Value))
            {
                return $"{json.Type.Name} has no field for the stored '{property.Name}'. Restore it, and use a new case for other fields";
            }

            if (field is not null && Find(property.Value, field.PropertyType, json) is { } loss)
            {
                return loss;
            }
        }

        return null;
    }

    private string? FindInItems(JsonElement stored, JsonTypeInfo json, object? value)
    {
        // A set or dictionary merges the items that its comparer finds equal, and a populated list keeps its initial ones.
        int? count = json.Options.ReferenceHandler is null ? (value as IEnumerable)?.Cast<object?>().Count() : null;
        JsonElement[] items = [.. GetItems(stored, json)];
        return count is not null && count != items.Length
            ? $"{items.Length} stored items would be read back as {count}, in a {json.Type.Name}. Use an array or a List<T>"
            : items.Select(item => Find(item, json.ElementType!, json)).FirstOrDefault(static loss => loss is not null);
    }

    // If a part can't be read, neither can the whole, which is reported then.
    private static object? Read(JsonElement stored, JsonTypeInfo json)
    {
        try
        {
            return stored.Deserialize(json);
        }
        catch (JsonException)
        {
            return null;
        }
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

    private static JsonTypeInfo SelectDerivedType(JsonElement stored, JsonTypeInfo json)
    {
        Type? derived = json.TypeClassifier is null ? null : Read(stored, json)?.GetType();
        if (json.PolymorphismOptions is { } types && stored.TryGetProperty(types.TypeDiscriminatorPropertyName, out JsonElement name))
        {
            derived ??= types.DerivedTypes.FirstOrDefault(type => type.TypeDiscriminator?.ToString() == name.ToString()).DerivedType;
        }

        return derived is null ? json : json.Options.GetTypeInfo(derived);
    }

    // A generated contract also lists the fields that it doesn't include, without accessors.
    private static JsonPropertyInfo? FindMember(JsonTypeInfo json, string name)
    {
        StringComparison rule = json.Options.PropertyNameCaseInsensitive ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;
        return json.Properties.FirstOrDefault(member =>
            member.Name.Equals(name, rule) && (member.Get is not null || member.Set is not null || JsonContracts.IsIgnored(member))
        );
    }

    private static bool AcceptsUnknownMembers(JsonTypeInfo json) =>
        json.UnmappedMemberHandling == JsonUnmappedMemberHandling.Skip || json.Properties.Any(static member => member.IsExtensionData);

    private static bool IsMetadata(string name, JsonTypeInfo json) =>
        name == json.PolymorphismOptions?.TypeDiscriminatorPropertyName
        || (json.Options.ReferenceHandler is not null && name is "$id" or "$ref");

    private static bool IsZero(object? value) =>
        value is ValueType
            ? value.Equals(ZeroMarker.GetZero(value.GetType()))
            : value is null || (value as IEnumerable)?.GetEnumerator().MoveNext() == false;

    private bool IsZero(JsonElement value)
    {
        ReadOnlySpan<byte> raw = JsonMarshal.GetRawUtf8Value(value);
        bool isMarked = data.Span.Overlaps(raw, out int start) && data.Span[(start + raw.Length)..].StartsWith(ZeroMarker.Mark);
        return isMarked
            || value.ValueKind switch
            {
                JsonValueKind.True => false,
                JsonValueKind.Number => value.TryGetDouble(out double number) && number == 0,
                JsonValueKind.String => DefaultStrings.Contains(value.ToString()),
                JsonValueKind.Array => value.GetArrayLength() == 0,
                JsonValueKind.Object => value.GetPropertyCount() == 0,
                _ => true,
            };
    }
}
