// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Copies objects in both directions, so that extension code never shares an instance with the store.</summary>
internal sealed class CopyingTransaction : CopyingReader, IStoreTransaction
{
    private readonly IStoreTransaction _tx;

    private CopyingTransaction(IStoreTransaction tx)
        : base(tx) => _tx = tx;

    public ulong EntryIndex => _tx.EntryIndex;

    public Timestamp Now => _tx.Now.Clone();

    public SeededRandom Random => _tx.Random;

    public IIdGenerator Ids => _tx.Ids;

    /// <summary>Wraps a transaction for a feature, so that its writes go through admission and it works on copies.</summary>
    public static IStoreTransaction Isolate(IStoreTransaction tx, ServiceAdmission admission, ManagerFeature feature) =>
        For(new AdmittedTransaction(tx, admission, feature), feature);

    /// <summary>Wraps a transaction, unless the feature that will use it has opted out.</summary>
    public static IStoreTransaction For(IStoreTransaction tx, ManagerFeature? owner) =>
        owner is { Declared.CopiesObjects: false } ? tx : new CopyingTransaction(tx);

    /// <summary>Undoes <see cref="For"/>.</summary>
    public static IStoreTransaction Unwrap(IStoreTransaction tx) => (tx as CopyingTransaction)?._tx ?? tx;

    public void Create<T>(T o)
        where T : class, IStoreObject => _tx.Create(CopyForWrite(o));

    public void Restore<T>(T o)
        where T : class, IStoreObject => _tx.Restore(CopyForWrite(o));

    public void Update<T>(T o)
        where T : class, IStoreObject => _tx.Update(CopyForWrite(o));

    public void Remove<T>(string id)
        where T : class, IStoreObject => _tx.Remove<T>(id);
}
