// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>Makes sure that a move's target has the images of the services that will follow. Workspaces bring their own.</summary>
internal static class TargetImages
{
    /// <exception cref="SwarmException">The node neither has an image nor can pull it (FailedPrecondition).</exception>
    public static async Task RequireAsync(SnapshotContext context, string nodeId, IEnumerable<ClusterTask> tasks, CancellationToken stop)
    {
        ClusterTask[] services = [.. tasks.Where(static t => t.ServiceId.Length > 0).DistinctBy(static t => t.Spec.Container.Image)];
        foreach (ClusterTask task in services)
        {
            ContainerSpec container = task.Spec.Container;
            bool mayPull = container.Labels.GetValueOrDefault(ContainerBuilder.PullPolicyLabel) != "never";
            var request = new ImageLayer
            {
                Image = new ImageSource { LocalId = container.Image, Reference = mayPull ? container.Image : "" },
                RegistryAuth = container.PullOptions?.RegistryAuth ?? "",
            };
            try
            {
                await context.Nodes.CallAsync(nodeId, () => new() { LoadImage = request }, report: null, stop);
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"service {task.ServiceAnnotations?.Name} could not start on node {DataNodes.GetName(context.State, nodeId)}: "
                        + $"{e.Message.TrimEnd('.')}. Load it there with 'swarmctl image load', or choose another node",
                    e
                );
            }
        }
    }
}
