// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Removes the tasks of deleted services, regardless of service mode. Not thread-safe.</summary>
/// <remarks>Sets their desired state to REMOVE, after which the agents stop them and the reaper deletes them.</remarks>
internal sealed class ServiceRemoval : IController
{
    // A service may have more tasks than one turn can write. Queue them once instead of rereading them every turn.
    private readonly WorkQueue<string> _services = new();
    private readonly Queue<string> _tasks = new();

    public string Name => "service-removal";

    public void Initialize(IControllerInitContext context) => context.ForEach<ClusterTask>(task => EnqueueOrphan(task, context.Head));

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        if (change.Action == ChangeAction.Remove && change.Old is Service service)
        {
            _services.Add(service.Id);
        }
        else if (change.Action == ChangeAction.Create && change.New is ClusterTask task)
        {
            EnqueueOrphan(task, head);
        }
    }

    public bool Reconcile(IControllerContext context)
    {
        while (true)
        {
            while (_tasks.TryPeek(out string? id))
            {
                if (
                    context.Head.Get<ClusterTask>(id) is { } task
                    && IsOrphan(task, context.Head)
                    && !context.TryUpdateOrSkip(task, tx => tx.SetDesiredState(id, TaskState.Remove))
                )
                {
                    return true;
                }

                _tasks.Dequeue();
            }

            if (!_services.TryTake(out string? serviceId))
            {
                return false;
            }

            if (context.Head.Get<Service>(serviceId) is null)
            {
                foreach (ClusterTask task in context.Head.TasksByService(serviceId))
                {
                    _tasks.Enqueue(task.Id);
                }
            }
        }
    }

    private static bool IsOrphan(ClusterTask task, IStoreReader head) =>
        task.ServiceId.Length > 0 && task.DesiredState < TaskState.Remove && head.Get<Service>(task.ServiceId) is null;

    private void EnqueueOrphan(ClusterTask task, IStoreReader head)
    {
        if (IsOrphan(task, head))
        {
            _services.Add(task.ServiceId);
        }
    }
}
