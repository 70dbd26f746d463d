// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization.Metadata;

namespace Swarm.Hosting;

/// <summary>
/// Provides best-effort, cluster-wide publish/subscribe. Messages are not persisted, and no quorum is required. Call <c>AddBroadcast</c> to
/// register this service. Implementations are thread-safe.
/// </summary>
/// <remarks>Topic names are case-sensitive, must be 1 to 256 characters long, and cannot contain control characters.</remarks>
public interface IClusterBroadcast
{
    /// <summary>Gets a topic whose messages are serialized as JSON, including fields and read-only members.</summary>
    /// <typeparam name="TMessage">The message type.</typeparam>
    /// <param name="name">The name of the topic.</param>
    /// <exception cref="ArgumentException">The name is not valid.</exception>
    [RequiresUnreferencedCode(MessageJson.NeedsReflection)]
    [RequiresDynamicCode(MessageJson.NeedsReflection)]
    IBroadcastTopic<TMessage> GetTopic<TMessage>(string name);

    /// <summary>Gets a topic that uses the specified JSON metadata. This overload is compatible with trimming and Native AOT.</summary>
    /// <typeparam name="TMessage">The message type.</typeparam>
    /// <param name="name">The name of the topic.</param>
    /// <param name="json">The metadata used to serialize and deserialize messages.</param>
    /// <exception cref="ArgumentException">The name is not valid.</exception>
    IBroadcastTopic<TMessage> GetTopic<TMessage>(string name, JsonTypeInfo<TMessage> json);

    /// <summary>Gets a topic for raw binary messages. The bytes are copied when published.</summary>
    /// <param name="name">The name of the topic.</param>
    /// <exception cref="ArgumentException">The name is not valid.</exception>
    IBroadcastTopic<ReadOnlyMemory<byte>> GetBinaryTopic(string name);
}
