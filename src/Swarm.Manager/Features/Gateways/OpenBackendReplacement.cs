// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Marks containers whose gateway port is open to other machines, so that a rolling update replaces them. An engine cannot rebind a port,
/// and such containers are created as long as their node or a gateway runs a version without private ports. Not thread-safe.
/// </summary>
internal sealed class OpenBackendReplacement : IController
{
    // Old gateways and nodes are usually upgraded later, so these tasks are rechecked when a node changes.
    private readonly SortedSet<string> _open = new(StringComparer.Ordinal);
    private bool _mustCheck;

    public string Name => "open-backends";

    public void Initialize(IControllerInitContext context) => context.ForEach<ClusterTask>(Track);

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        if (change.Subject is ClusterTask task && change.Action == ChangeAction.Remove)
        {
            _open.Remove(task.Id);
        }
        else if (change.New is ClusterTask changed)
        {
            Track(changed);
        }
        else if (change.Subject is Node)
        {
            _mustCheck = _open.Count > 0;
        }
    }

    public bool Reconcile(IControllerContext context)
    {
        if (_mustCheck && !context.Head.All<Node>().Any(PublishedService.NeedsOpenPorts))
        {
            foreach (ClusterTask task in _open.Select(context.Head.Get<ClusterTask>).OfType<ClusterTask>().ToList())
            {
                if (MustReplace(task, context.Head) && !context.TryUpdateOrSkip(task, tx => tx.Update(Mark(task))))
                {
                    return true;
                }
            }
        }

        _mustCheck = false;
        return false;
    }

    // A batch job ends by itself, and must not run twice.
    private static bool MustReplace(ClusterTask task, IStoreReader head) =>
        !task.IsMarkedOutdated()
        && PublishedService.CanClosePort(task, head.Get<Node>(task.NodeId))
        && head.Get<Service>(task.ServiceId)?.Spec?.ModeCase is ServiceSpec.ModeOneofCase.Replicated or ServiceSpec.ModeOneofCase.Global;

    private static ClusterTask Mark(ClusterTask task)
    {
        Annotations annotations = task.Annotations?.Clone() ?? new Annotations();
        annotations.Labels[TaskReplacement.OutdatedLabel] = "true";
        return task.WithAnnotations(annotations);
    }

    private void Track(ClusterTask task)
    {
        if (
            task.Status?.PortStatus is not null
            && task.DesiredState == TaskState.Running
            && task.ObservedState() == TaskState.Running
            && PublishedService.GetGatewayPort(task) > 0
            && PublishedService.FindLoopbackPort(task) is null
        )
        {
            _mustCheck |= _open.Add(task.Id);
        }
        else
        {
            _open.Remove(task.Id);
        }
    }
}
