// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Modifies extensions (user-defined resource kinds) and their resources.</summary>
internal static class ResourceCommands
{
    public static void Remove(IStoreTransaction tx, Extension stored)
    {
        ControlRules.ExtensionInUse.Require(!tx.ResourcesByKind(stored.Annotations.Name).Any(), stored.Annotations.Name);
        tx.Remove<Extension>(stored.Id);
    }

    public static Resource Update(IStoreReader state, ReservedKinds kinds, Resource stored, UpdateResourceRequest request)
    {
        RequireFreeKind(state, kinds, stored.Kind);
        ControlRules.ResourceRename.Require(request.Annotations is null || request.Annotations.Name == stored.Annotations.Name);
        Resource updated = stored.WithAnnotations(request.Annotations ?? stored.Annotations);
        updated.Payload = request.Payload ?? stored.Payload;
        return updated;
    }

    public static void Remove(IStoreTransaction tx, ReservedKinds kinds, Resource stored)
    {
        RequireFreeKind(tx, kinds, stored.Kind);
        tx.Remove<Resource>(stored.Id);
    }

    // Protects internal records: deleting a client's record would prevent its revocation, and editing a lease could let two nodes do the
    // same work.
    public static void RequireFreeKind(IStoreReader state, ReservedKinds kinds, string kind) =>
        ControlRules.ResourceReserved.Require(!kinds.Contains(state, kind), kind);

    // A forged owner would lock the real feature out of its kind.
    public static void RequireNoOwner(Annotations? kind) =>
        ControlRules.ResourceReserved.Require(kind?.Labels.ContainsKey(ReservedKinds.OwnerLabel) != true, kind?.Name ?? "");
}
