// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Swarm.Core.Internal;

/// <summary>
/// Stores an application's values for later versions of their type. It writes every member that can be read back, whatever its value, and
/// no other. So anything in the JSON is data, and <see cref="Deserialize"/> refuses to drop it. Thread-safe.
/// </summary>
/// <typeparam name="T">The type of the values.</typeparam>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class StoredJson<T>
{
    private const string DoubtfulPrefix = "$doubtful ";

    private static readonly ConditionalWeakTable<JsonTypeInfo<T>, StoredJson<T>> _instances = [];
    private static StoredJson<T>? _latest;

    private readonly JsonTypeInfo<T> _source;
    private readonly JsonTypeInfo<T> _json;
    private readonly JsonTypeInfo<T> _writer;
    private readonly JsonTypeInfo<T>? _probe;
    private readonly bool _isSimple;
    private JsonTypeInfo<T>? _whole;

    private StoredJson(JsonTypeInfo<T> json)
    {
        _source = json;
        JsonTypeInfo[] parts = [.. JsonContracts.GetParts(json)];
        _json = parts.Any(static part => part.Properties.Any(IsNeedlesslyRequired)) ? Derive(MakeOptional) : json;
        _writer = Derive(RejectDerivedTypes, KeepStoredMembers);
        if (_writer == json || parts.Any(static part => JsonContracts.GetDoubtfulMembers(part).Length > 0))
        {
            _probe = Derive(LabelDoubtfulMembers, KeepStoredMembers);
        }

        _isSimple = _probe is null && parts.All(JsonContracts.IsSimple);
    }

    /// <summary>Serializes a value to UTF-8, escaping only what JSON requires.</summary>
    /// <exception cref="ArgumentException">The value has a lone surrogate, or a derived type that has no discriminator.</exception>
    public ReadOnlyMemory<byte> Serialize(T value) => Write(value, _writer);

    /// <summary>Serializes a value with its computed members, for people and programs that don't have its type.</summary>
    /// <inheritdoc cref="Serialize" path="/exception"/>
    public ReadOnlyMemory<byte> SerializeWhole(T value) => Write(value, _whole ??= Derive(RejectDerivedTypes));

    /// <summary>Deserializes a value that another version of the type may have written.</summary>
    /// <param name="data">The JSON.</param>
    /// <param name="allowsExtraMembers">Whether to drop unknown members from an object that lacks none, and so had none renamed.</param>
    /// <exception cref="JsonException">The JSON is invalid or null, or has a value that the type would drop.</exception>
    public T Deserialize(ReadOnlyMemory<byte> data, bool allowsExtraMembers = false)
    {
        // This comes first, because the serializer reports only the new name of a renamed constructor parameter.
        return JsonLoss.Find(data, _json, allowsExtraMembers) is { } loss
            ? throw new JsonException($"{loss}.")
            : JsonSerializer.Deserialize(data.Span, _json) ?? throw new JsonException("The JSON is null.");
    }

    /// <summary>Checks that the output of <see cref="Serialize"/> reads back whole. For most types, that is known in advance.</summary>
    /// <exception cref="ArgumentException">A value would be lost.</exception>
    public void RequireRoundTrip(T value, ReadOnlyMemory<byte> data)
    {
        if (!_isSimple)
        {
            ReadBack(value, data);
        }
    }

    internal static StoredJson<T> Of(JsonTypeInfo<T> json)
    {
        // A type almost always has only one contract.
        StoredJson<T>? latest = _latest;
        return latest?._source == json ? latest : _latest = _instances.GetValue(json, static json => new StoredJson<T>(json));
    }

    /// <summary>Serializes a value with the contract's own escaping.</summary>
    internal byte[] SerializeEscaped(T value)
    {
        byte[] data = JsonSerializer.SerializeToUtf8Bytes(value, _writer);
        LoneSurrogates.Reject(value, data, _json);
        return data;
    }

    private static string DescribeDerivedType(Type derived, Type declared) =>
        $"{derived.Name} would be read back as {declared.Name}. "
        + $"Add [JsonDerivedType(typeof({derived.Name}), \"{derived.Name}\")] to {declared.Name}";

    // The serializer would still demand the constructor parameter of an ignored member, and then never accept it. An F# record has no
    // default values, so an option is how it gains a field.
    private static bool IsNeedlesslyRequired(JsonPropertyInfo member) =>
        member.IsRequired && (JsonContracts.IsIgnored(member) || JsonContracts.IsFSharpOption(member.PropertyType));

    private static void MakeOptional(JsonTypeInfo json)
    {
        foreach (JsonPropertyInfo member in json.Properties.Where(IsNeedlesslyRequired))
        {
            member.IsRequired = false;
        }
    }

    private static void RejectDerivedTypes(JsonTypeInfo json)
    {
        if (!JsonContracts.HasMembers(json) || json.Type.IsSealed)
        {
            return;
        }

        // Without a discriminator, a derived type counts as undeclared. Those are written as their base type, and reach its callback.
        if (json.PolymorphismOptions is { } polymorphism && json.TypeClassifier is null)
        {
            polymorphism.UnknownDerivedTypeHandling = JsonUnknownDerivedTypeHandling.FallBackToBaseType;
            foreach (JsonDerivedType unnamed in polymorphism.DerivedTypes.Where(static type => type.TypeDiscriminator is null).ToArray())
            {
                polymorphism.DerivedTypes.Remove(unnamed);
            }

            json.PolymorphismOptions = polymorphism.DerivedTypes.Count > 0 ? polymorphism : null;
        }

        Type declared = json.Type;
        json.OnSerializing += value =>
        {
            if (value.GetType() != declared)
            {
                throw new ArgumentException($"{DescribeDerivedType(value.GetType(), declared)}.");
            }
        };
    }

    private static void KeepStoredMembers(JsonTypeInfo json)
    {
        foreach (JsonPropertyInfo member in JsonContracts.HasMembers(json) ? json.Properties.ToArray() : [])
        {
            if (!JsonContracts.IsStored(member, json))
            {
                if (!member.Name.StartsWith(DoubtfulPrefix, StringComparison.Ordinal))
                {
                    json.Properties.Remove(member);
                }

                continue;
            }

            if (JsonContracts.GetIgnoreCondition(member) is JsonIgnoreCondition.WhenWritingDefault or JsonIgnoreCondition.WhenWritingNull)
            {
                member.ShouldSerialize = null;
            }

            if (ZeroMarker.IsNeeded(member))
            {
                member.CustomConverter = new ZeroMarker(member.PropertyType, member.CustomConverter);
            }
        }
    }

    private static void LabelDoubtfulMembers(JsonTypeInfo json)
    {
        foreach (JsonPropertyInfo member in JsonContracts.GetDoubtfulMembers(json))
        {
            member.Name = $"{DoubtfulPrefix}{json.Type.Name}.{member.Name}";
            member.ShouldSerialize = null;
        }
    }

    private static IEnumerable<JsonProperty> GetAllMembers(JsonElement value) =>
        value.ValueKind switch
        {
            JsonValueKind.Object => value.EnumerateObject().SelectMany(static member => GetAllMembers(member.Value).Append(member)),
            JsonValueKind.Array => value.EnumerateArray().SelectMany(GetAllMembers),
            _ => [],
        };

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ReadOnlyMemory<byte> Write(T value, JsonTypeInfo<T> writer)
    {
        byte[] data = JsonSerializer.SerializeToUtf8Bytes(value, writer);
        return data.AsSpan().Contains((byte)'\\') ? Unescape(value, data) : data;
    }

    private ReadOnlyMemory<byte> Unescape(T value, byte[] data)
    {
        LoneSurrogates.Reject(value, data, _json);
        return JsonEscapes.Remove(data);
    }

    private void ReadBack(T value, ReadOnlyMemory<byte> data)
    {
        if ((JsonLoss.Find(data, _json, allowsExtraMembers: false) ?? FindChange(value, data)) is { } loss)
        {
            throw new ArgumentException($"Storing this {typeof(T).Name} would lose data: {loss}.");
        }
    }

    private string? FindChange(T value, ReadOnlyMemory<byte> data)
    {
        T? copy = JsonSerializer.Deserialize(data.Span, _json);
        if (value is null || copy is null || _probe is null)
        {
            return null;
        }

        if (JsonContracts.HasMembers(_json) && copy.GetType() != value.GetType())
        {
            return DescribeDerivedType(value.GetType(), copy.GetType());
        }

        // The copy is read between two readings of the original. A value that differs between those, such as an age, isn't state.
        string prefix = _probe == _source ? "" : DoubtfulPrefix;
        (string Name, string Json)[] Read(T owner) =>
            [
                .. GetAllMembers(JsonSerializer.SerializeToElement(owner, _probe))
                    .Where(member => member.Name.StartsWith(prefix, StringComparison.Ordinal))
                    .Select(member => (member.Name[prefix.Length..], member.Value.GetRawText())),
            ];
        (string Name, string Json)[] missing = [.. Read(value).Except(Read(copy))];
        return missing.Length > 0 && missing.Intersect(Read(value)).FirstOrDefault().Name is { } lost
            ? $"{lost} can't be read back. Give it a public setter, a constructor parameter or [JsonIgnore], "
                + "or add a [JsonConverter] for the type"
            : null;
    }

    private JsonTypeInfo<T> Derive(params ReadOnlySpan<Action<JsonTypeInfo>> modifiers)
    {
        // A contract that was built by hand, or generated only for writing, can't be created again with changes.
        bool lacksMetadata = _source is { SerializeHandler: not null, Kind: JsonTypeInfoKind.Object, Properties.Count: 0 };
        if (lacksMetadata || !_source.Options.TryGetTypeInfo(typeof(T), out JsonTypeInfo? resolved) || resolved != _source)
        {
            return _source;
        }

        var options = new JsonSerializerOptions(_source.Options)
        {
            DefaultIgnoreCondition = JsonIgnoreCondition.Never,
            IgnoreReadOnlyFields = false,
            IgnoreReadOnlyProperties = false,
        };
        foreach (Action<JsonTypeInfo> modifier in modifiers)
        {
            options.TypeInfoResolver = options.TypeInfoResolver!.WithAddedModifier(modifier);
        }

        options.MakeReadOnly();
        return options.GetTypeInfo<T>();
    }
}
