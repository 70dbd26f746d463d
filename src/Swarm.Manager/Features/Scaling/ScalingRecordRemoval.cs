// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Deletes the scaling history of removed services. Not thread-safe.</summary>
internal sealed class ScalingRecordRemoval : IController
{
    private readonly WorkQueue<string> _services = new();

    public string Name => "scaling-history";

    public void Initialize(IControllerInitContext context) => context.ForEachResource(ManagerRecords.ScalingKind, Enqueue);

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

    public bool Reconcile(IControllerContext context) => !_services.TryProcessAll(context, TryRemove);

    private static bool TryRemove(IControllerContext context, string serviceId)
    {
        Resource? record = context.Head.GetByName<Resource>(ManagerRecords.GetName(ManagerRecords.ScalingKind, serviceId));
        if (record is null || context.Head.Get<Service>(serviceId) is not null)
        {
            return true;
        }

        return context.TryUpdateOrSkip(record, tx => tx.Remove<Resource>(record.Id));
    }

    private void Enqueue(Resource resource)
    {
        if (ManagerRecords.GetKey(ManagerRecords.ScalingKind, resource) is { } serviceId)
        {
            _services.Add(serviceId);
        }
    }
}
