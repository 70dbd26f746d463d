// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Defines a kind of custom resource: its name, and how its spec and status are serialized. Immutable.</summary>
/// <typeparam name="TSpec">The desired state, which clients write.</typeparam>
/// <typeparam name="TStatus">The observed state, which the reconciler reports.</typeparam>
public sealed class ResourceKind<TSpec, TStatus>
    where TSpec : class
    where TStatus : class
{
    private const string NeedsReflection = "JSON serialization needs reflection here. Use the overload with a JsonSerializerContext.";

    private readonly JsonTypeInfo<TSpec> _spec;
    private readonly JsonTypeInfo<TStatus> _status;

    /// <summary>Defines a kind that uses reflection-based JSON. Constructor parameters without a default value are required.</summary>
    /// <param name="name">Up to 63 lowercase letters, digits, hyphens and underscores, such as <c>tenant</c>.</param>
    /// <exception cref="ArgumentException">The name is invalid.</exception>
    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    public ResourceKind(string name)
        : this(name, CreateDefaultOptions().GetTypeInfo) { }

    /// <summary>Defines a kind that uses source-generated JSON, which is safe for trimming and Native AOT.</summary>
    /// <param name="name">Up to 63 lowercase letters, digits, hyphens and underscores, such as <c>tenant</c>.</param>
    /// <param name="json">A context that includes the spec and status types.</param>
    /// <exception cref="ArgumentException">The name is invalid, or the context lacks one of the types.</exception>
    public ResourceKind(string name, JsonSerializerContext json)
        : this(name, (json ?? throw new ArgumentNullException(nameof(json))).GetTypeInfo) { }

    private ResourceKind(string name, Func<Type, JsonTypeInfo?> json)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (ObjectNaming.FindResourceNameError("kind", name) is { } problem)
        {
            throw new ArgumentException(problem, nameof(name));
        }

        Name = name;
        _spec = GetTypeInfo<TSpec>(json);
        _status = GetTypeInfo<TStatus>(json);
    }

    /// <summary>Gets the name that identifies this kind in the cluster.</summary>
    public string Name { get; }

    /// <summary>Converts an object from the store, such as one that a reactor or controller received.</summary>
    /// <returns>The typed resource, or null if the object is not of this kind.</returns>
    public CustomResource<TSpec, TStatus>? Read(Resource stored)
    {
        ArgumentNullException.ThrowIfNull(stored);
        (string kind, string name) = CustomResourceData.Identify(stored);
        if (kind != Name)
        {
            return null;
        }

        CustomResourceData data = CustomResourceData.Read(stored);
        return new CustomResource<TSpec, TStatus>(
            () => Deserialize(data.Spec, _spec, $"the spec of {kind} {name}", mustBeWhole: true),
            () => data.Status.Length == 0 ? null : Deserialize(data.Status, _status, $"the status of {kind} {name}", mustBeWhole: false),
            name
        )
        {
            Id = stored.Id,
            Generation = data.Generation,
            ObservedGeneration = data.ObservedGeneration,
            IsDeleting = data.Deleting,
            Error = data.Error.Length == 0 ? null : data.Error,
        };
    }

    /// <summary>Serializes a spec.</summary>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string SerializeSpec(TSpec spec) => Serialize(spec, _spec);

    /// <summary>Serializes a status.</summary>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string SerializeStatus(TStatus status) => Serialize(status, _status);

    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    private static JsonSerializerOptions CreateDefaultOptions()
    {
        var options = new JsonSerializerOptions { IncludeFields = true, RespectRequiredConstructorParameters = true };
        options.MakeReadOnly(populateMissingResolver: true);
        return options;
    }

    private static JsonTypeInfo<T> GetTypeInfo<T>(Func<Type, JsonTypeInfo?> json) =>
        json(typeof(T)) as JsonTypeInfo<T>
        ?? throw new ArgumentException($"Add [JsonSerializable(typeof({typeof(T).Name}))] to the JSON context.", nameof(json));

    private static string Serialize<T>(T value, JsonTypeInfo<T> type)
    {
        StoredJson<T> stored = type.ForStorage();
        byte[] data = stored.SerializeEscaped(value);
        stored.RequireRoundTrip(value, data);
        if (!JsonElement.DeepEquals(JsonElement.Parse(data), JsonElement.Parse(stored.SerializeEscaped(stored.Deserialize(data)))))
        {
            throw new ArgumentException(
                $"{typeof(T).Name} does not survive a JSON round trip. Use an array or a List<T> for items whose order matters."
            );
        }

        return Encoding.UTF8.GetString(data);
    }

    // A reconciler would act on a spec that has lost a value, whereas it only has to report the status again.
    private static T Deserialize<T>(string json, JsonTypeInfo<T> type, string subject, bool mustBeWhole)
    {
        try
        {
            return mustBeWhole
                ? type.ForStorage().Deserialize(Encoding.UTF8.GetBytes(json))
                : JsonSerializer.Deserialize(json, type) ?? throw new JsonException("The value is null.");
        }
        catch (JsonException e)
        {
            string message = $"{subject} is not a valid {typeof(T).Name}. Replace it, or make the type compatible: {e.Message}";
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, message, e);
        }
    }
}
