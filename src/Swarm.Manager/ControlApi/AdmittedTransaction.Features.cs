// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

// A feature writes its own kinds directly. This is a hot path, so it copies nothing.
internal sealed partial class AdmittedTransaction
{
    // A feature cannot update or remove these definitions, so they stay valid for the whole transaction.
    private readonly List<Extension> _ownedKinds = [];

    // An update usually follows a read, and a second read would unpack the resource again.
    private Resource? _lastRead;

    /// <summary>Gets the underlying transaction, for records that the manager itself keeps about a call.</summary>
    public IStoreTransaction? UnwrapFor(ManagerFeature feature) => feature == owner ? tx : null;

    private bool TryCreateOwned(IStoreObject o)
    {
        if (o is Resource resource && Owns(resource.Kind))
        {
            SpecRules.NamePresent.Require(o.Name.Length > 0);
            tx.Create(resource);
            return true;
        }

        if (owner is not null && o is Resource other && tx.GetByName<Extension>(other.Kind) is null)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"feature '{owner.Name}' does not own the kind '{other.Kind}'. Call FeatureBuilder.AddKind"
            );
        }

        return o is Extension && Owns(o.Name);
    }

    private bool TryUpdateOwned(IStoreObject o)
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

    private Extension? FindOwnedKind(string kind)
    {
        foreach (Extension definition in _ownedKinds)
        {
            if (definition.Annotations.Name == kind)
            {
                return definition;
            }
        }

        return null;
    }

    // The first check for a kind also stores its definition.
    private bool Owns(string kind)
    {
        if (FindOwnedKind(kind) is not null)
        {
            return true;
        }

        if (owner is null || admission.Kinds.Define(tx, kind, owner) is not { } definition)
        {
            return false;
        }

        _ownedKinds.Add(definition);
        return true;
    }
}
