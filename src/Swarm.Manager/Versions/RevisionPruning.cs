// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Prunes each service's oldest revisions beyond the limit, and all revisions of removed services. Not thread-safe.</summary>
internal sealed class RevisionPruning(OrchestrationOptions options) : IController
{
    private readonly WorkQueue<string> _services = new();

    public string Name => "service-history";

    public void Initialize(IControllerInitContext context) => context.ForEachResource(ServiceRevisions.Kind, Enqueue);

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        if (change.Action == ChangeAction.Create && change.New is Resource created)
        {
            Enqueue(created);
        }
        else if (change.Action == ChangeAction.Remove && change.Old is Service removed)
        {
            _services.Add(removed.Id);
        }
    }

    public bool Reconcile(IControllerContext context)
    {
        while (_services.TryPeek(out string? id))
        {
            foreach (Resource old in FindExcess(context.Head, id))
            {
                if (!context.TryUpdateOrSkip(old, tx => tx.Remove<Resource>(old.Id)))
                {
                    return true;
                }
            }

            _services.TryTake(out _);
        }

        return false;
    }

    private List<Resource> FindExcess(IStoreReader head, string serviceId)
    {
        List<Resource> all =
        [
            .. head.ByNamePrefix<Resource>(ServiceRevisions.GetNamePrefix(serviceId))
                .Where(static r => r.Kind == ServiceRevisions.Kind)
                .OrderBy(static r => ServiceRevisions.Read(r)?.Number ?? 0),
        ];
        if (head.Get<Service>(serviceId) is not { } service)
        {
            return all;
        }

        int excess = all.Count - options.MaxServiceRevisions;
        if (excess <= 0)
        {
            return [];
        }

        // After a rollback, the current or previous spec may be an old revision. Keep both so that their numbers stay stable.
        IReadOnlyList<ServiceRevision> history = RevisionHistory.Read(head, service);
        ulong? current = ServiceRevisions.FindCurrent(service, history)?.Number;
        ulong? previous = ServiceRevisions.FindPrevious(service, history)?.Number;
        return
        [
            .. all.Where(r => ServiceRevisions.Read(r)?.Number is not { } number || (number != current && number != previous)).Take(excess),
        ];
    }

    private void Enqueue(Resource resource)
    {
        if (resource.Kind == ServiceRevisions.Kind && ServiceRevisions.GetServiceId(resource) is { } serviceId)
        {
            _services.Add(serviceId);
        }
    }
}
