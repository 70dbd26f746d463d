// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Swarm.Core.Internal;

/// <summary>Tells which members and types a JSON contract can read back. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "A trimmed member is missed, but an untrimmed build reports it.")]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A trimmed member is missed, but an untrimmed build reports it.")]
public static class JsonContracts
{
    private const BindingFlags OwnMembers =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    // Reading asks for these with each value, and attributes are slow.
    private static readonly ConditionalWeakTable<JsonPropertyInfo, StrongBox<JsonIgnoreCondition?>> _conditions = [];
    private static readonly ConditionalWeakTable<Type, StrongBox<bool>> _unions = [];

    /// <summary>Gets the rules for storing values with a contract. The type is inspected only once.</summary>
    public static StoredJson<T> ForStorage<T>(this JsonTypeInfo<T> json) =>
        StoredJson<T>.Of(json ?? throw new ArgumentNullException(nameof(json)));

    /// <summary>Lists a contract and those of all values that it stores. It doesn't look inside a type that has its own converter.</summary>
    public static IEnumerable<JsonTypeInfo> GetParts(JsonTypeInfo root)
    {
        ArgumentNullException.ThrowIfNull(root);
        HashSet<Type> seen = [root.Type];
        Queue<JsonTypeInfo> waiting = new([root]);
        while (waiting.TryDequeue(out JsonTypeInfo? json))
        {
            if (json.Options.Converters.Any(converter => converter.CanConvert(json.Type)))
            {
                continue;
            }

            yield return json;

            // Dictionary keys are always written by name.
            Type?[] parts =
            [
                json.ElementType,
                .. json
                    .Properties.Where(member => member.CustomConverter is null && IsStored(member, json))
                    .Select(static m => m.PropertyType),
                .. json.PolymorphismOptions?.DerivedTypes.Select(static derived => derived.DerivedType) ?? [],
                .. json.Kind == JsonTypeInfoKind.Union ? json.UnionCases.Select(static union => union.CaseType) : [],
                .. IsFSharpUnion(json) ? GetFSharpCaseFields(json.Type).Select(static field => field.PropertyType) : [],
            ];
            foreach (Type part in parts.OfType<Type>().Where(seen.Add))
            {
                if (json.Options.TryGetTypeInfo(part, out JsonTypeInfo? nested))
                {
                    waiting.Enqueue(nested);
                }
            }
        }
    }

    /// <summary>Returns whether a contract's JSON is an object with the contract's members.</summary>
    internal static bool HasMembers(JsonTypeInfo json) => json.Kind == JsonTypeInfoKind.Object && !IsOptional(json) && !IsFSharpUnion(json);

    /// <summary>Returns whether a type is <see cref="Nullable{T}"/> or an F# option, whose JSON is that of its element type.</summary>
    internal static bool IsOptional(JsonTypeInfo json) => json.Type.Name == "Nullable`1" || IsFSharpOption(json.Type);

    internal static bool IsFSharpOption(Type type) => type.Name is "FSharpOption`1" or "FSharpValueOption`1";

    internal static bool IsFSharpRecord(JsonTypeInfo json) => HasFSharpFlag(json.Type, 2);

    internal static bool IsFSharpUnion(JsonTypeInfo json) =>
        json.Kind == JsonTypeInfoKind.Object
        && !IsOptional(json)
        && _unions.GetValue(json.Type, static type => new(HasFSharpFlag(type, 1))).Value;

    internal static IEnumerable<PropertyInfo> GetFSharpCaseFields(Type type) =>
        type.GetProperties().Concat(GetCaseClasses(type).SelectMany(static c => c.GetProperties())).Where(static p => HasFSharpFlag(p, 4));

    /// <summary>Returns whether a member is both written and read back.</summary>
    internal static bool IsStored(JsonPropertyInfo member, JsonTypeInfo owner) =>
        member.Get is not null
        && !IsIgnored(member)
        && (member.Set is not null || member.AssociatedParameter is not null || member.IsExtensionData || IsPopulated(member, owner));

    internal static bool IsIgnored(JsonPropertyInfo member) =>
        GetIgnoreCondition(member) is JsonIgnoreCondition.Always or JsonIgnoreCondition.WhenReading or JsonIgnoreCondition.WhenWriting
        || member is { Get: null, Set: null, AttributeProvider: null };

    internal static JsonIgnoreCondition? GetIgnoreCondition(JsonPropertyInfo member) =>
        _conditions
            .GetValue(member, static m => new((m.AttributeProvider as MemberInfo)?.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition))
            .Value;

    internal static bool IsPopulated(JsonPropertyInfo member, JsonTypeInfo owner) =>
        (member.ObjectCreationHandling ?? owner.PreferredPropertyObjectCreationHandling ?? owner.Options.PreferredObjectCreationHandling)
            == JsonObjectCreationHandling.Populate
        && !member.PropertyType.IsValueType
        && member.PropertyType != typeof(string);

    /// <summary>Returns whether a member holds a value itself, as a field or an automatic property does.</summary>
    internal static bool IsAutomatic(JsonPropertyInfo member) =>
        member.AttributeProvider is FieldInfo
        || (member.AttributeProvider as PropertyInfo)?.GetMethod?.IsDefined(typeof(CompilerGeneratedAttribute)) == true;

    /// <summary>
    /// Lists the members that may hold state that isn't stored. If every field belongs to a stored or ignored member, a read-only property
    /// can only be computed.
    /// </summary>
    internal static JsonPropertyInfo[] GetDoubtfulMembers(JsonTypeInfo json)
    {
        if (!HasMembers(json))
        {
            return [];
        }

        // Native AOT may not list private fields.
        bool hidesState = !RuntimeFeature.IsDynamicCodeSupported || HasUnknownFields(json);
        bool IsDoubtful(JsonPropertyInfo member) =>
            IsStored(member, json) ? member.ShouldSerialize is not null && GetIgnoreCondition(member) is null : hidesState;
        return [.. json.Properties.Where(member => member.Get is not null && !IsIgnored(member) && IsDoubtful(member))];
    }

    /// <summary>Returns whether a type is known to be creatable from its JSON, and to keep each item that it is given.</summary>
    internal static bool IsSimple(JsonTypeInfo json)
    {
        if (HasMembers(json))
        {
            int? parameters = (json.ConstructorAttributeProvider as ConstructorInfo)?.GetParameters().Length;
            int bound = json.Properties.Count(static member => member.AssociatedParameter is { IsMemberInitializer: false });
            return (parameters == bound || json.CreateObject is not null || json.Type.IsAbstract)
                && json.TypeClassifier is null
                && !json.Properties.Any(member => IsPopulated(member, json));
        }

        return json.Kind switch
        {
            JsonTypeInfoKind.Union => false,
            JsonTypeInfoKind.Dictionary => json.KeyType == typeof(string)
                && IsOneOf(json, typeof(Dictionary<,>), typeof(IDictionary<,>), typeof(IReadOnlyDictionary<,>)),
            JsonTypeInfoKind.Enumerable => json.Type.IsArray
                || IsOptional(json)
                || IsOneOf(
                    json,
                    typeof(List<>),
                    typeof(IList<>),
                    typeof(IReadOnlyList<>),
                    typeof(IReadOnlyCollection<>),
                    typeof(IEnumerable<>)
                ),
            _ => true,
        };
    }

    private static bool IsOneOf(JsonTypeInfo json, params ReadOnlySpan<Type> definitions) =>
        json.Type.IsGenericType && definitions.Contains(json.Type.GetGenericTypeDefinition());

    private static bool HasUnknownFields(JsonTypeInfo json)
    {
        HashSet<string> known = json
            .Properties.Where(member => IsStored(member, json) || IsIgnored(member))
            .Select(static member => GetPlainName((member.AttributeProvider as MemberInfo)?.Name ?? member.Name))
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        for (Type? type = json.Type; type is not null; type = type.BaseType)
        {
            // Each member accounts for one field.
            if (type.GetFields(OwnMembers).Any(field => !known.Remove(GetPlainName(field.Name))))
            {
                return true;
            }
        }

        return false;
    }

    // The field of a property Name is <Name>k__BackingField in C#, Name@ in F#, and _name if it was written by hand.
    private static string GetPlainName(string name) => name.Split('>')[0].Trim('<', '_', '@');

    private static IEnumerable<Type> GetCaseClasses(Type union) =>
        union.GetNestedTypes().Where(nested => nested.BaseType?.Name == union.Name && !nested.ContainsGenericParameters);

    // The F# compiler marks a union with 1, a record with 2, and a field with 4. Their flags have five bits.
    private static bool HasFSharpFlag(MemberInfo member, int kind) =>
        member.CustomAttributes.Any(attribute =>
            attribute.AttributeType.FullName == "Microsoft.FSharp.Core.CompilationMappingAttribute"
            && attribute.ConstructorArguments[0].Value is int flags
            && (flags & 31) == kind
        );
}
