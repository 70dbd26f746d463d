// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Secrets;
using NodeDescription = Swarm.Api.NodeDescription;
using Version = System.Version;

namespace Swarm.Runtime.Docker.Containers;

/// <summary>Describes the container to create for a task.</summary>
/// <param name="Name">The name of the container: SERVICE.SLOT.TASKID.</param>
/// <param name="Create">The creation parameters, owned by this plan.</param>
/// <param name="Image">The fully qualified image reference.</param>
/// <param name="HasHealthcheck">
/// True if the spec defines a health check. One defined by the image is not visible until the container is created.
/// </param>
/// <param name="StopGrace">The container's stop grace period.</param>
/// <param name="RegistryAuth">The registry credentials in Docker client format, or null.</param>
/// <param name="Files">The secret and config files, which must exist before the container starts.</param>
internal sealed record ContainerPlan(
    string Name,
    CreateContainerParameters Create,
    ImageReference Image,
    bool HasHealthcheck,
    TimeSpan StopGrace,
    string? RegistryAuth,
    IReadOnlyList<DependencyFile> Files
);

/// <summary>The node-specific inputs to a container plan.</summary>
/// <param name="NodeId">The ID of the node that creates the container.</param>
/// <param name="EngineApiVersion">The API version for calls to the engine.</param>
/// <param name="SecretsDirectory">
/// The host directory for task secrets and configs, or null if the engine cannot access this machine's files.
/// </param>
/// <param name="Dependencies">The secrets and configs available on this node.</param>
internal sealed record ContainerPlanContext(
    string NodeId,
    Version EngineApiVersion,
    string? SecretsDirectory,
    ITaskDependencies Dependencies
)
{
    /// <summary>Gets the host name and platform for templates, or null if unknown.</summary>
    public NodeDescription? Node { get; init; }

    /// <summary>Gets the node's network driver, or an empty string if it has none.</summary>
    public string Driver { get; init; } = "";

    /// <summary>Gets whether the engine confines containers with SELinux.</summary>
    public bool HasSELinux { get; init; }

    /// <summary>
    /// Gets a predicate that tests whether a cluster volume's path is a device rather than a directory. The default always returns false.
    /// </summary>
    public Func<string, bool> IsDevice { get; init; } = static _ => false;
}
