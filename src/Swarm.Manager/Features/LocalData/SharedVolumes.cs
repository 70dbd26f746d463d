// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Helps <see cref="DataLocationController"/> handle volumes that several services use, concurrently or in succession.</summary>
/// <remarks>Each method returns false if the current turn's write budget is exhausted.</remarks>
internal static class SharedVolumes
{
    /// <summary>Lets a service inherit volume locations recorded under another service name, for example after a rename.</summary>
    public static bool TryInherit(IControllerContext context, string serviceId)
    {
        IStoreReader head = context.Head;
        Service? service = head.Get<Service>(serviceId);
        if (service?.Spec is not { } spec || spec.Global is not null || spec.GlobalJob is not null)
        {
            return true;
        }

        IEnumerable<string> sources = LocalVolumes.GetSources(spec.Task).Where(LocalVolumes.IsShareable);
        foreach (string source in sources.Where(s => LocalVolumes.IsPinned(spec, s)))
        {
            bool isOneVolume = LocalVolumes.HasOneReplica(spec) && !LocalVolumes.HasTemplate(source);
            IEnumerable<Known> all =
                from record in head.ResourcesByKind(DataLocationRecords.Kind)
                let location = DataLocationRecords.Read(record)
                where location?.Source == source && (isOneVolume || !DataLocationRecords.IsStandalone(location))
                select new Known(record, location, FindUser(head, location));
            foreach (var slot in all.GroupBy(known => isOneVolume ? DataLocationRecords.GetFirstSlot(spec) : known.Location.Slot).ToList())
            {
                if (
                    Select(head, service, [.. slot]) is { } known
                    && !context.TryUpdateOrSkip(service, tx => Inherit(tx, service, slot.Key, known))
                )
                {
                    return false;
                }
            }
        }

        return true;
    }

    /// <summary>
    /// Moves a task that reads a volume to the writer's node, in case it started before the writer did or before the data moved.
    /// </summary>
    public static bool TryFollow(IControllerContext context, string taskId)
    {
        IStoreReader head = context.Head;
        ClusterTask? task = head.Get<ClusterTask>(taskId);
        if (task is null || task.DesiredState > TaskState.Running || task.ObservedState() is < TaskState.Assigned or > TaskState.Running)
        {
            return true;
        }

        ServiceSpec? service = head.Get<Service>(task.ServiceId)?.Spec;
        Node? node = head.Get<Node>(task.NodeId);
        if (service is null || node is null)
        {
            return true;
        }

        DataLocation[] read = [.. ExpectedData.FindRead(head, service, task)];
        if (Array.Find(read, l => l.NodeId != node.Id && !DataLocationRecords.HasRejoinedAs(l, node)) is { } away)
        {
            // Leave a task that cannot move, since rejecting it would only stop it. Its service reports the problem on the next start.
            bool canFollow =
                task.Spec.Restart?.Condition != RestartPolicy.Types.RestartCondition.None
                && LocalVolumes.GetSources(task.Spec).All(source => !LocalVolumes.IsPinned(service, source))
                && read.All(l => l.NodeId == away.NodeId);
            string reason = $"it reads the volume {away.Volume}, which {away.Service} writes on {UntrustedText.Sanitize(away.Hostname)}";
            return !canFollow || context.TryUpdateOrSkip(task, tx => tx.Reject(task, reason));
        }

        // Keep the expected-volumes label current, because node draining relies on it.
        return read.All(l => DataLocationRecords.GetExpectedVolumes(task).Contains(l.Volume))
            || ExpectedData.Find(head, service, task, node) is not { Length: > 0 } expected
            || context.TryUpdateOrSkip(task, tx => tx.Update(DataLocationRecords.WithExpectedVolumes(task, expected)));
    }

    private static Service? FindUser(IStoreReader head, DataLocation location) =>
        head.GetByName<Service>(location.Service) is { } service
        && (service.Id == location.ServiceId || head.TasksByService(service.Id).Any())
        && LocalVolumes.GetSources(service.Spec?.Task).Contains(location.Source)
            ? service
            : null;

    // Returns the location to inherit, or null if there is none.
    private static Known? Select(IStoreReader head, Service service, Known[] all)
    {
        // The location of runs and sandboxes is outdated if a service has moved the volume since.
        if (Array.FindAll(all, static known => !DataLocationRecords.IsStandalone(known.Location)) is { Length: > 0 } ofServices)
        {
            all = ofServices;
        }

        string name = service.Spec.Annotations.Name;
        if (Array.Exists(all, known => known.Location.Service == name && known.User is not null))
        {
            return null;
        }

        Known[] used = Array.FindAll(all, static known => known.User is not null);
        if (used.Length > 0)
        {
            // A placement constraint that excludes this node means the user wants a separate volume with the same name.
            bool isOne = used.DistinctBy(static known => known.Location.NodeId).Count() == 1;
            return isOne && LocalVolumes.IsPinned(used[0].User!.Spec, used[0].Location.Source) && MayUse(head, service, used[0].Location)
                ? used[0]
                : null;
        }

        Known newest = all.MaxBy(static known => known.Record.Meta.Version.Index)!;
        bool wasOnOneNode = all.All(known =>
            known.Location.Service != newest.Location.Service || known.Location.NodeId == newest.Location.NodeId
        );
        return newest.Location.Service != name && wasOnOneNode && MayUse(head, service, newest.Location) ? newest : null;
    }

    private static bool MayUse(IStoreReader head, Service service, DataLocation location) =>
        head.Get<Node>(location.NodeId) is not { } node
        || (service.Spec.Task.Placement?.Constraints ?? []).All(c =>
            ConstraintExpression.TryParse(c, out ConstraintExpression? parsed, out _) && parsed.Matches(node)
        );

    private static void Inherit(IStoreTransaction tx, Service service, ulong slot, Known known)
    {
        DataLocation location = known.Location.WithService(service.Spec.Annotations.Name).WithSlot(slot);
        if (known.User is null && !DataLocationRecords.IsStandalone(known.Location))
        {
            tx.Remove<Resource>(known.Record.Id);
        }
        else
        {
            location.ServiceId = service.Id;
        }

        DataLocationController.Write(tx, DataLocationRecords.GetId(location.Service, slot, location.Source), location);
    }

    private sealed record Known(Resource Record, DataLocation Location, Service? User);
}
