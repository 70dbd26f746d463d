// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Objects;

namespace Swarm.Api;

/// <summary>
/// An object in the cluster's replicated state. Stored objects are shared across threads and must never be modified. Use the <c>With…</c>
/// methods to create a modified copy.
/// </summary>
public interface IStoreObject : IMessage
{
    /// <summary>Gets the immutable 25-character ID.</summary>
    string Id { get; }

    /// <summary>Gets the version and timestamps as of the last write, or null if the object has never been stored.</summary>
    Meta? Meta { get; }

    /// <summary>Gets the object's kind, which determines its table.</summary>
    ObjectKind Kind { get; }

    /// <summary>
    /// Gets the name, or an empty string for unnamed objects such as tasks. For most kinds, names are case-insensitive and unique within
    /// the table.
    /// </summary>
    string Name { get; }

    /// <summary>Creates a shallow copy with the specified metadata.</summary>
    /// <param name="meta">The new version and timestamps.</param>
    /// <returns>The copy. The original is not modified.</returns>
    IStoreObject WithMeta(Meta? meta);
}
