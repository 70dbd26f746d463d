// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Store.Internal;
using Swarm.Store.Tables;
using Swarm.Store.Trees;

namespace Swarm.Store.Writer;

/// <summary>Detects mutation of stored objects by tracking their hashes.</summary>
internal sealed class MutationGuard
{
    private readonly ConditionalWeakTable<IStoreObject, StrongBox<ulong>> _hashes = [];

    /// <summary>Verifies the old object's hash and records the new object's.</summary>
    public void CheckChange(in StoreChange change)
    {
        if (change.Old is { } old)
        {
            Check(old);
        }

        if (change.New is { } added)
        {
            Check(added);
        }
    }

    /// <summary>Checks every object in a state.</summary>
    public void CheckAll(StoreRoot root)
    {
        foreach (TableSchema schema in TableSchema.All)
        {
            foreach ((IdKey _, object value) in root.Table(schema.Kind).Objects)
            {
                if (value is IStoreObject o)
                {
                    Check(o);
                }
            }
        }
    }

    /// <summary>Verifies an object against its recorded hash, or records the hash the first time the object is seen.</summary>
    public void Check(IStoreObject o)
    {
        ulong now = StableHash.Of(o.ToByteArray());
        if (_hashes.TryGetValue(o, out StrongBox<ulong>? before))
        {
            if (before.Value != now)
            {
                throw new StoreInvariantException(
                    $"The stored {ObjectKinds.Noun(o.Kind)} {o.Id} was modified. "
                        + "Do not modify stored objects: create copies with the With… methods."
                );
            }
        }
        else
        {
            _hashes.Add(o, new(now));
        }
    }
}
