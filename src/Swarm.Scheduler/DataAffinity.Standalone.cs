// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <content>Keeps runs and sandboxes with their volumes. They have no slots, so they always require the volume's node.</content>
internal sealed partial class DataAffinity
{
    // Services get their advice from the client.
    private string StartOverHint => _task.ServiceId.Length == 0 ? ". To start with an empty volume, call Volumes.RemoveLocalAsync" : "";

    private NodeInfo? SelectForStandalone(out PlacementFailure? failure)
    {
        failure = null;
        NodeInfo? required = null;

        // Recorded locations come first, because they decide which copy of any other volume to use.
        var volumes = LocalVolumes
            .GetFollowedSources(_task)
            .Select(name => (Name: name, Location: DataLocationRecords.FindFollowed(_task, name, context.Services, context.Get<Resource>)))
            .OrderBy(static volume => volume.Location is null);
        foreach ((string name, DataLocation? recorded) in volumes)
        {
            if ((recorded ?? FindReported(name, required)) is not { } location)
            {
                continue;
            }

            NodeInfo? node = FindNode(location);
            failure = Check(location, node, required);
            if (failure is null && IsBeingReleased(node!, name))
            {
                failure = Wait($"the previous user of volume {name} is still stopping", PlacementReason.VolumeNotAvailable);
            }

            if (failure is not null)
            {
                return null;
            }

            required = node;
        }

        return required;
    }

    // Finds a volume that no run or sandbox has used yet. A reserved node is not trusted to hold up other nodes' tasks.
    private DataLocation? FindReported(string volume, NodeInfo? required)
    {
        NodeInfo? best = nodes
            .Nodes.Where(n => EngineVolumes.Has(n.Node, volume) == true && (n.ReservedReason is null || Accepts(n)))
            .OrderByDescending(n => n == required)
            .ThenByDescending(n => n.IsReady && Accepts(n))
            .FirstOrDefault();
        return best is null
            ? null
            : new DataLocation
            {
                Source = volume,
                Volume = volume,
                NodeId = best.Id,
                Hostname = best.Node.Description.Hostname,
                EngineId = EngineVolumes.GetEngineId(best.Node),
            };
    }

    // A sandbox that is created again must not overlap with the removed one. A volume that stays in use is shared on purpose, and waiting
    // for it could take forever.
    private bool IsBeingReleased(NodeInfo node, string volume)
    {
        ClusterTask[] writers = [.. nodes.GetTasksWithVolumes(node).Where(other => LocalVolumes.GetSources(other.Spec).Contains(volume))];
        return writers.Length > 0 && Array.TrueForAll(writers, static other => other.DesiredState == TaskState.Remove);
    }
}
