// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager.Tests.Orchestration.Support;

/// <summary>A transaction that counts the objects read.</summary>
internal sealed class CountingTransaction(IStoreTransaction inner, ReadCounter reads) : CountingReader(inner, reads), IStoreTransaction
{
    private readonly IStoreTransaction _inner = inner;

    public ulong EntryIndex => _inner.EntryIndex;

    public Timestamp Now => _inner.Now;

    public SeededRandom Random => _inner.Random;

    public IIdGenerator Ids => _inner.Ids;

    public void Create<T>(T o)
        where T : class, IStoreObject => _inner.Create(o);

    public void Restore<T>(T o)
        where T : class, IStoreObject => _inner.Restore(o);

    public void Update<T>(T o)
        where T : class, IStoreObject => _inner.Update(o);

    public void Remove<T>(string id)
        where T : class, IStoreObject => _inner.Remove<T>(id);
}
