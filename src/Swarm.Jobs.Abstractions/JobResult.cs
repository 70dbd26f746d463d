// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Swarm.Jobs;

/// <summary>The immutable result that a successful job returns to waiting callers.</summary>
/// <remarks>Unlike a result from the host, an instance that you create does not deserialize members without a public setter.</remarks>
public class JobResult
{
    internal const string NeedsReflection = "JSON serialization requires reflection. Use the overload that takes a JsonTypeInfo.";

    internal static readonly JobResult Empty = new();

    private static JsonSerializerOptions? _options;

    /// <summary>Gets the string passed to <see cref="JobAttempt.SetResultText"/>, or an empty string if no result was set.</summary>
    public string Text { get; init; } = "";

    /// <summary>Deserializes the value passed to <see cref="JobAttempt.SetResult{T}(T)"/>.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <returns>The result.</returns>
    /// <exception cref="InvalidOperationException">The handler did not set a result.</exception>
    /// <exception cref="JsonException">The result cannot be deserialized as the requested type.</exception>
    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    public virtual T? Read<T>() => Read(GetTypeInfo<T>());

    /// <summary>Deserializes the result using the given JSON metadata. This overload supports trimming and Native AOT.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <param name="json">The metadata used to deserialize the result.</param>
    /// <returns>The result.</returns>
    /// <exception cref="InvalidOperationException">The handler did not set a result.</exception>
    /// <exception cref="JsonException">The result cannot be deserialized as the requested type.</exception>
    public T? Read<T>(JsonTypeInfo<T> json) =>
        Text.Length > 0
            ? JsonSerializer.Deserialize(Text, json)
            : throw new InvalidOperationException("The job has no result. Call JobAttempt.SetResult in its handler.");

    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    internal static JsonTypeInfo<T> GetTypeInfo<T>() => (_options ??= CreateOptions()).GetTypeInfo<T>();

    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    private static JsonSerializerOptions CreateOptions()
    {
        var options = new JsonSerializerOptions
        {
            Converters = { new JobEnumConverter() },
            IncludeFields = true,
            RespectRequiredConstructorParameters = true,
            Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        };
        options.MakeReadOnly(populateMissingResolver: true);
        return options;
    }
}
