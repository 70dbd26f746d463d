// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Resolves the target spec for a manual service rollback.</summary>
internal static class Rollbacks
{
    private const string Message = "manually requested rollback";

    /// <summary>Creates a request that swaps a service's current and previous specs, along with their versions.</summary>
    public static SpecRequest ToPrevious(Service stored)
    {
        ServiceSpec previous = stored.PreviousSpec ?? throw ControlRules.ServiceRollback.Rejection(stored.Id);
        return new SpecRequest(SpecCause.Rollback, stored, previous) { Version = stored.PreviousSpecVersion, Message = Message };
    }

    /// <summary>Creates a request that rolls a service back to a revision, or returns null if it is already at that revision.</summary>
    public static SpecRequest? ToRevision(IStoreTransaction tx, Service stored, ulong number)
    {
        string? name = stored.Spec?.Annotations?.Name;
        IReadOnlyList<ServiceRevision> history = RevisionHistory.StoreAll(tx, stored);
        if (history.FirstOrDefault(r => r.Number == number) is not { } revision)
        {
            string numbers = string.Join(", ", history.Select(static r => r.Number));
            throw ControlRules.ServiceRevision.Rejection(name, number, $"its history contains revisions {numbers}");
        }

        ServiceSpec spec = revision.Spec
            ?? throw ControlRules.ServiceRevision.Rejection(name, number, "its spec was too large to keep in the history");
        if (ServiceRevisions.FindCurrent(stored, history)?.Number == number)
        {
            return null;
        }

        // The history contains no credentials for registries. The current credentials are also the newest.
        ContainerSpec? current = stored.Spec?.Task?.Container;
        if (
            spec.Task?.Container is { } container
            && current?.PullOptions is not null
            && ImageReference.HaveSameRegistry(container.Image, current.Image)
        )
        {
            spec = spec.WithTask(spec.Task.WithContainer(container.WithPullOptions(current.PullOptions)));
        }

        ObjectVersion? version = revision.SpecVersion > 0 ? new ObjectVersion { Index = revision.SpecVersion } : null;
        return new SpecRequest(SpecCause.Rollback, stored, spec) { Version = version, Message = Message };
    }
}
