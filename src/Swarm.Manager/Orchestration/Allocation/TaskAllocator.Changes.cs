// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Orchestration.Allocation;
using Swarm.Orchestration.Work;
using Swarm.Store;
using ApiTask = Swarm.Api.Objects.Task;

namespace Swarm.Orchestration;

/// <content>Follows the changes of objects, and selects the objects that need something.</content>
public sealed partial class TaskAllocator
{
    private void Enqueue(NumberOwner owner) => _work[Array.IndexOf(Kinds, owner.Kind)].Add(owner.Id);

    private void SetCreatedAt(IStoreObject o) =>
        _networks.CreatedAt = _ports.CreatedAt = o.Meta?.CreatedAt.ToTime() ?? DateTimeOffset.UnixEpoch;

    private void LoadTask(ApiTask task, DateTimeOffset now)
    {
        if (task.Networks.Count > 0)
        {
            SetCreatedAt(task);
            _networks.RememberTask(task);
            if (ConstraintEnforcer.HasRejected(task) && GetStopTime(task) > now)
            {
                _networks.SetTask(task.Id, task);
            }
        }

        TaskChanged(null, task);
    }

    private void TaskChanged(ApiTask? before, ApiTask? task)
    {
        string id = (task ?? before)!.Id;
        if (before is { Networks.Count: > 0 } || task is { Networks.Count: > 0 })
        {
            // The enforcer rejects a task before its agent can stop it. The agent does not report the end of a rejected task.
            bool isStopping = task is not null && ConstraintEnforcer.HasRejected(task) && _networks.HasTask(id);
            _stopping.Set(id, isStopping ? GetStopTime(task!) : null);
            _networks.SetTask(id, isStopping || (task?.HoldsResources() ?? false) ? task : null);
        }

        if (task is not null && TaskPlanner.IsNew(task))
        {
            if (before is null || _waiting.Find(new NumberOwner(ObjectKind.Task, id)) is null)
            {
                Enqueue(new NumberOwner(ObjectKind.Task, id));
            }
        }
        else if (_waiting.Count > 0)
        {
            _waiting.Set(new NumberOwner(ObjectKind.Task, id), null);
        }
    }

    private DateTimeOffset GetStopTime(ApiTask task) => task.StatusAt().After(_stopTimeout);

    private void NodeChanged(Node? before, Node? node)
    {
        _networks.SetNode(before, node);
        if (node is null)
        {
            // Other nodes no longer have to leave an address for this node.
            _waiting.Set(new NumberOwner(ObjectKind.Node, before!.Id), null);
            _waiting.SignalAll();
        }
        else if (before is null || before.Status?.State != node.Status?.State || !ReferenceEquals(before.Description, node.Description))
        {
            Enqueue(new NumberOwner(ObjectKind.Node, node.Id));
        }
    }

    private void ServiceChanged(Service? before, Service? service, IStoreReader head)
    {
        _networks.SetService(before, service);
        _ports.SetService(before, service);
        int publishers = _publishers + CountPublisher(service) - CountPublisher(before);
        if (_publishers == 0 && publishers > 0)
        {
            EnqueueNodes(head);
        }

        _publishers = publishers;
        if (service is null)
        {
            _waiting.Set(new NumberOwner(ObjectKind.Service, before!.Id), null);
        }
        else if (before is null || !ReferenceEquals(before.Spec, service.Spec) || !ReferenceEquals(before.Endpoint, service.Endpoint))
        {
            Enqueue(new NumberOwner(ObjectKind.Service, service.Id));
        }

        static int CountPublisher(Service? service) => NetworkUsers.NeedsIngress(service?.Spec?.Endpoint) ? 1 : 0;
    }

    private void EnqueueNodes(IStoreReader head)
    {
        foreach (Node node in head.All<Node>())
        {
            Enqueue(new NumberOwner(ObjectKind.Node, node.Id));
        }
    }

    private void NetworkChanged(Network network, IStoreReader head)
    {
        if (_networks.SetNetwork(network))
        {
            // At the start of a term, all nodes are checked anyway.
            if (network.IsIngress() && _networks.CreatedAt is null)
            {
                EnqueueNodes(head);
            }

            foreach (Service service in head.ServicesByNetwork(network.Id))
            {
                Enqueue(new NumberOwner(ObjectKind.Service, service.Id));
            }
        }

        if (network.DriverState is null || network.Ipam is null)
        {
            Enqueue(new NumberOwner(ObjectKind.Network, network.Id));
        }
    }

    // Objects that wait come before new tasks.
    private bool TryGetNext(out NumberOwner next, out WorkQueue<string>? queue)
    {
        for (int i = 0; i < Kinds.Length; i++)
        {
            queue = null;
            if (Kinds[i] == ObjectKind.Task && _waiting.TryGetNext(_canHelp, out next))
            {
                return true;
            }

            queue = _work[i];
            if (queue.TryPeek(out string? id))
            {
                next = new NumberOwner(Kinds[i], id);
                return true;
            }
        }

        (next, queue) = (default, null);
        return false;
    }

    // Returns false if the turn has no budget left.
    private bool Allocate(IControllerContext context, NumberOwner owner)
    {
        AllocationStep step = default;
        try
        {
            step = Plan(owner, context.Head);
        }
        catch (Exception e) when (Find(owner, context.Head) is { } subject && context.TrySkip(subject, e))
        {
            // TrySkip has logged the error. Continue with the other objects.
        }
        finally
        {
            _choices.Clear();
        }

        if (step is { Subject: { } changed, Write: { } write } && !context.TryUpdateOrSkip(changed, write))
        {
            return false;
        }

        // The tasks of a service wait while the service waits.
        bool isNews = _waiting.Set(owner, step.Shortage);
        if (isNews)
        {
            _waiting.Signal(owner.Id);
        }

        // The status of a task has the reason. Networks, services and nodes have no such status.
        string? warning = owner.Kind == ObjectKind.Service ? _ports.CheckUsage() : step.Warning;
        string? problem = warning ?? (isNews && owner.Kind != ObjectKind.Task ? step.Shortage?.Message : null);
        if (problem is not null)
        {
            context.ReportWarning(problem);
        }

        return true;
    }

    private AllocationStep Plan(NumberOwner owner, IStoreReader head) => owner.Kind switch
    {
        ObjectKind.Network => _networkPlanner.Plan(owner.Id, head),
        ObjectKind.Service => _servicePlanner.Plan(owner.Id, head),
        ObjectKind.Node => _nodePlanner.Plan(owner.Id, _publishers > 0, head),
        _ => _taskPlanner.Plan(owner.Id, head),
    };

    private static IStoreObject? Find(NumberOwner owner, IStoreReader head) => owner.Kind switch
    {
        ObjectKind.Network => head.Get<Network>(owner.Id),
        ObjectKind.Service => head.Get<Service>(owner.Id),
        ObjectKind.Node => head.Get<Node>(owner.Id),
        _ => head.Get<ApiTask>(owner.Id),
    };
}
