// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization.Metadata;

namespace Swarm.Hosting;

/// <summary>
/// Tells all hosts something, now. Nothing is stored, and it needs no quorum. Dependency injection provides this interface after
/// <c>AddBroadcast</c>. Thread-safe.
/// </summary>
/// <remarks>The name of a topic is a case-sensitive text of 1 to 256 characters, without control characters.</remarks>
public interface IClusterBroadcast
{
    /// <summary>Gets a topic whose messages travel as JSON, including their fields and read-only members.</summary>
    /// <typeparam name="TMessage">The type of its messages.</typeparam>
    /// <param name="name">The name of the topic.</param>
    /// <exception cref="ArgumentException">The name is not valid.</exception>
    [RequiresUnreferencedCode(MessageJson.NeedsReflection)]
    [RequiresDynamicCode(MessageJson.NeedsReflection)]
    IBroadcastTopic<TMessage> GetTopic<TMessage>(string name);

    /// <summary>Gets a topic with your own settings for JSON. This also works with trimming and NativeAOT.</summary>
    /// <typeparam name="TMessage">The type of its messages.</typeparam>
    /// <param name="name">The name of the topic.</param>
    /// <param name="json">Converts the messages.</param>
    /// <exception cref="ArgumentException">The name is not valid.</exception>
    IBroadcastTopic<TMessage> GetTopic<TMessage>(string name, JsonTypeInfo<TMessage> json);

    /// <summary>Gets a topic whose messages are bytes. Publishing copies them.</summary>
    /// <param name="name">The name of the topic.</param>
    /// <exception cref="ArgumentException">The name is not valid.</exception>
    IBroadcastTopic<ReadOnlyMemory<byte>> GetBinaryTopic(string name);
}
