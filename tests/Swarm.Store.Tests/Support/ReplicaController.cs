// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Store.Tests.Support;

/// <summary>
/// A minimal orchestrator that keeps one task in each of a service's slots, from 1 to the replica count. A task is marked as running one
/// second after it is created.
/// </summary>
internal sealed class ReplicaController : IController
{
    private readonly SortedSet<string> _dirty = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _start = new(StringComparer.Ordinal);

    public static readonly TimeSpan StartTime = TimeSpan.FromSeconds(1);

    public string Name => "replicas";

    public void Initialize(IControllerInitContext context)
    {
        foreach (Service service in context.Head.All<Service>())
        {
            _dirty.Add(service.Id);
        }

        foreach (ClusterTask task in context.Head.All<ClusterTask>())
        {
            _dirty.Add(task.ServiceId);
            if (task.Status.State == TaskState.New)
            {
                context.SetTimer(task.Id, context.Now + StartTime);
            }
        }
    }

    public void OnChanged(in StoreChange change, IStoreReader head) =>
        _dirty.Add(change.Subject is ClusterTask task ? task.ServiceId : change.Subject.Id);

    public bool Reconcile(IControllerContext context)
    {
        _start.UnionWith(context.DueTimers);
        foreach (string id in _start.ToArray())
        {
            if (
                context.Head.Get<ClusterTask>(id) is { } task
                && !context.TryUpdate(tx => tx.Update(task.WithStatus(new ClusterTaskStatus { State = TaskState.Running })))
            )
            {
                return true;
            }

            _start.Remove(id);
        }

        foreach (string id in _dirty.ToArray())
        {
            if (!Level(context, id))
            {
                return true;
            }

            _dirty.Remove(id);
        }

        return false;
    }

    private static bool Level(IControllerContext context, string serviceId)
    {
        ulong desired = context.Head.Get<Service>(serviceId)?.Spec.Replicated.Replicas ?? 0;
        var have = new HashSet<ulong>();
        foreach (ClusterTask task in context.Head.TasksByService(serviceId))
        {
            if ((task.Slot > desired || !have.Add(task.Slot)) && !context.TryUpdate(tx => tx.Remove<ClusterTask>(task.Id)))
            {
                return false;
            }
        }

        for (ulong slot = 1; slot <= desired; slot++)
        {
            string id = "";
            ulong here = slot;
            if (have.Contains(slot))
            {
                continue;
            }

            if (
                !context.TryUpdate(tx =>
                {
                    id = tx.Ids.NewId();
                    tx.Create(Make.Task(id, serviceId, here));
                })
            )
            {
                return false;
            }

            context.SetTimer(id, context.Now + StartTime);
        }

        return true;
    }
}
