// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Store;

/// <summary>Reads and writes the store atomically. An instance is valid only while the transaction is running.</summary>
/// <remarks>
/// A transaction must have no side effects other than its writes, because it is rerun if they don't fit in the current log entry. The rerun
/// sees the same state and random numbers but a different <see cref="EntryIndex"/>. Controllers should create the objects they write inside
/// the transaction, because the store may keep them without copying.
/// </remarks>
public interface IStoreTransaction : IStoreReader
{
    /// <summary>
    /// Gets the index of the log entry that will contain this transaction. All objects written by the transaction get this version. Use the
    /// index for spec versions, too.
    /// </summary>
    ulong EntryIndex { get; }

    /// <summary>
    /// Gets the time of the current command or turn as a Protobuf timestamp. The instance can be shared between messages but must not be
    /// modified.
    /// </summary>
    Timestamp Now { get; }

    /// <summary>Gets the transaction's random number stream, which yields the same sequence if the transaction is rerun.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    SeededRandom Random { get; }

    /// <summary>
    /// Gets an ID generator backed by <see cref="Random"/>. Use it for all new objects: its IDs have ascending suffixes, which keeps new
    /// objects adjacent in the store. Do not use it to generate secret values.
    /// </summary>
    IIdGenerator Ids { get; }

    /// <summary>Adds an object and assigns it a new <c>meta</c> (version, creation time and update time).</summary>
    /// <typeparam name="T">The stored object type.</typeparam>
    /// <param name="o">The object to add. It must have an ID and must not be modified afterward.</param>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.AlreadyExists"/>: another object has this id or name. <see cref="SwarmErrorCode.FailedPrecondition"/>: the
    /// object is a resource and its extension does not exist. <see cref="SwarmErrorCode.InvalidArgument"/>: the object has no id.
    /// </exception>
    void Create<T>(T o)
        where T : class, IStoreObject;

    /// <summary>
    /// Adds an object from another store, such as a backup. Unlike <see cref="Create"/>, this preserves the object's <c>created_at</c>.
    /// </summary>
    /// <typeparam name="T">The stored object type.</typeparam>
    /// <param name="o">The object to add. It must have an ID and must not be modified afterward.</param>
    /// <exception cref="SwarmException">The same errors as for <see cref="Create"/>.</exception>
    void Restore<T>(T o)
        where T : class, IStoreObject;

    /// <summary>
    /// Replaces an object. Derive the new object from the stored one using the <c>With…</c> methods, because their <c>meta</c> versions
    /// must match. If the stored object was written in the same log entry, both must share the same <c>meta</c> instance.
    /// </summary>
    /// <typeparam name="T">The stored object type.</typeparam>
    /// <param name="o">The replacement, which is stored with a new <c>meta</c>. Do not modify it after the call.</param>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.OutOfSequence"/>: the object is based on a different version. <see cref="SwarmErrorCode.NotFound"/>: the
    /// object does not exist. <see cref="SwarmErrorCode.AlreadyExists"/>: the new name is taken.
    /// <see cref="SwarmErrorCode.FailedPrecondition"/>: the resource's extension does not exist, or the update would rename an extension
    /// that has resources.
    /// </exception>
    /// <exception cref="InvalidOperationException">
    /// The stored instance was renamed in place. Other edits to it are detected only by <see cref="StoreWriterOptions.DetectMutation"/>.
    /// </exception>
    void Update<T>(T o)
        where T : class, IStoreObject;

    /// <summary>Removes an object.</summary>
    /// <typeparam name="T">The stored object type.</typeparam>
    /// <param name="id">The object ID.</param>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.NotFound"/>: the object does not exist. <see cref="SwarmErrorCode.FailedPrecondition"/>: the object is an
    /// extension that has resources.
    /// </exception>
    void Remove<T>(string id)
        where T : class, IStoreObject;
}
