// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Swarm.Hosting;

/// <summary>What a job that has succeeded gives to the callers that wait for it. Immutable.</summary>
public sealed class JobResult
{
    internal static readonly JobResult Empty = new();

    /// <summary>Gets the text of <see cref="JobAttempt.SetResultText"/>. Empty if the handler has set none.</summary>
    public string Text { get; init; } = "";

    /// <summary>Reads the value of <see cref="JobAttempt.SetResult{T}(T)"/>.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <returns>The result.</returns>
    /// <exception cref="InvalidOperationException">The handler has set no result.</exception>
    /// <exception cref="JsonException">The result is not JSON of this type.</exception>
    [RequiresUnreferencedCode(MessageJson.NeedsReflection)]
    [RequiresDynamicCode(MessageJson.NeedsReflection)]
    public T? Read<T>() => Read(MessageJson.Create<T>());

    /// <summary>Reads the result with your own settings for JSON. This overload supports trimming and NativeAOT.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <param name="json">Converts the result.</param>
    /// <returns>The result.</returns>
    /// <exception cref="InvalidOperationException">The handler has set no result.</exception>
    /// <exception cref="JsonException">The result is not JSON of this type.</exception>
    public T? Read<T>(JsonTypeInfo<T> json) =>
        Text.Length > 0
            ? JsonSerializer.Deserialize(Text, json)
            : throw new InvalidOperationException("The job has no result. Call JobAttempt.SetResult in its handler.");
}
