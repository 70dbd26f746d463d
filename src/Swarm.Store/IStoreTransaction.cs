// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Store;

/// <summary>
/// Reads and writes the store in one transaction: either all writes succeed or none. Valid only while the transaction runs.
/// </summary>
/// <remarks>
/// The writer runs a transaction again if its writes do not fit into the current log entry. The second run has the same state and the same
/// random numbers, but another <see cref="EntryIndex"/>. So a transaction must have no effects except its writes. In a controller, create
/// the written objects inside the transaction, because the store can keep them instead of copies.
/// </remarks>
public interface IStoreTransaction : IStoreReader
{
    /// <summary>
    /// Gets the index of the log entry that will contain this transaction. All objects written by the transaction get this version. Use the
    /// index for spec versions, too.
    /// </summary>
    ulong EntryIndex { get; }

    /// <summary>
    /// Gets the time of the command or turn, in the format of the messages. You can use this object in several messages, but do not modify
    /// it.
    /// </summary>
    Timestamp Now { get; }

    /// <summary>
    /// Gets the random number stream of this transaction. If the transaction runs again, the stream has the same numbers.
    /// </summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    SeededRandom Random { get; }

    /// <summary>
    /// Gets a generator of ids that uses <see cref="Random"/>. Use it for all new objects. The ids end with ascending numbers, so new
    /// objects are side by side in the store. Do not use it for secrets.
    /// </summary>
    IIdGenerator Ids { get; }

    /// <summary>Adds an object. The stored object has a new <c>meta</c>: version, creation time and update time.</summary>
    /// <typeparam name="T">One of the ten kinds of stored objects.</typeparam>
    /// <param name="o">The object, with an id. Do not modify it after the call.</param>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.AlreadyExists"/>: another object has this id or name. <see cref="SwarmErrorCode.FailedPrecondition"/>: the
    /// object is a resource and its extension does not exist. <see cref="SwarmErrorCode.InvalidArgument"/>: the object has no id.
    /// </exception>
    void Create<T>(T o)
        where T : class, IStoreObject;

    /// <summary>
    /// Adds an object from another store, for example from a backup. Works like <see cref="Create"/>, but keeps the <c>created_at</c> of
    /// the object.
    /// </summary>
    /// <typeparam name="T">One of the ten kinds of stored objects.</typeparam>
    /// <param name="o">The object, with an id. Do not modify it after the call.</param>
    /// <exception cref="SwarmException">The same errors as for <see cref="Create"/>.</exception>
    void Restore<T>(T o)
        where T : class, IStoreObject;

    /// <summary>
    /// Replaces an object. Create the new object from the stored object with the <c>With…</c> methods, because the versions in <c>meta</c>
    /// must be equal. If the stored object was written in the same log entry, the new object must even have the same <c>meta</c> instance.
    /// </summary>
    /// <typeparam name="T">One of the ten kinds of stored objects.</typeparam>
    /// <param name="o">The new object. Do not modify it after the call. The stored object has a new <c>meta</c>.</param>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.OutOfSequence"/>: the new object was created from another version. <see cref="SwarmErrorCode.NotFound"/>:
    /// the object does not exist. <see cref="SwarmErrorCode.AlreadyExists"/>: another object has the new name.
    /// <see cref="SwarmErrorCode.FailedPrecondition"/>: the extension of the resource does not exist, or an extension that has resources
    /// would get a new name.
    /// </exception>
    void Update<T>(T o)
        where T : class, IStoreObject;

    /// <summary>Removes an object.</summary>
    /// <typeparam name="T">One of the ten kinds of stored objects.</typeparam>
    /// <param name="id">The id of the object.</param>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.NotFound"/>: the object does not exist. <see cref="SwarmErrorCode.FailedPrecondition"/>: the object is an
    /// extension that has resources.
    /// </exception>
    void Remove<T>(string id)
        where T : class, IStoreObject;
}
