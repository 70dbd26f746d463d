// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

// A feature writes its own kinds directly. Every job takes this path several times, so it copies nothing.
internal sealed partial class AdmittedTransaction
{
    private readonly List<string> _ownKinds = [];

    // An update usually follows a read, and a second read would unpack the resource again.
    private Resource? _lastRead;

    private IStoreTransaction Inner => tx;

    /// <summary>Gets the underlying transaction, for records that the manager itself keeps about a call.</summary>
    public static IStoreTransaction Unwrap(IStoreTransaction transaction) => (transaction as AdmittedTransaction)?.Inner ?? transaction;

    private bool TryCreateOwn(IStoreObject o)
    {
        if (o is Resource resource && Owns(resource.Kind))
        {
            SpecRules.NamePresent.Require(o.Name.Length > 0);
            tx.Create(resource);
            return true;
        }

        return o is Extension && Owns(o.Name);
    }

    private bool TryUpdateOwn(IStoreObject o)
    {
        if (o is Resource resource && Owns(resource.Kind) && OwnsStored(o.Id))
        {
            SpecRules.NamePresent.Require(o.Name.Length > 0);
            tx.Update(resource);
            return true;
        }

        return false;
    }

    private bool OwnsStored(string id) =>
        owner is not null && (_lastRead?.Id == id ? _lastRead : tx.Get<Resource>(id)) is { } stored && Owns(stored.Kind);

    // The first check for a kind also stores its definition.
    private bool Owns(string kind)
    {
        if (_ownKinds.Contains(kind))
        {
            return true;
        }

        if (owner is null || !admission.Kinds.TryDefine(tx, kind, owner))
        {
            return false;
        }

        _ownKinds.Add(kind);
        return true;
    }
}
