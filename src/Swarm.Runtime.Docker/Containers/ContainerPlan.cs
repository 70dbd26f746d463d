// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Secrets;
using NodeDescription = Swarm.Api.NodeDescription;
using Version = System.Version;

namespace Swarm.Runtime.Docker.Containers;

/// <summary>The request to the engine that runs one task.</summary>
/// <param name="Name">The name of the container: SERVICE.SLOT.TASKID.</param>
/// <param name="Create">The parameters for the creation. This object belongs to the plan.</param>
/// <param name="Image">The complete image reference.</param>
/// <param name="HasHealthcheck">True if the specification contains a health check. A health check of the image is visible only after the
/// container was created.</param>
/// <param name="StopGrace">The grace period of the container.</param>
/// <param name="RegistryAuth">The credentials for the registry, in the format of Docker clients. Null for none.</param>
/// <param name="Files">The secrets and configs. These files must exist before the container starts.</param>
internal sealed record ContainerPlan(
    string Name,
    CreateContainerParameters Create,
    ImageReference Image,
    bool HasHealthcheck,
    TimeSpan StopGrace,
    string? RegistryAuth,
    IReadOnlyList<DependencyFile> Files
);

/// <summary>The input of a plan, except the task.</summary>
/// <param name="NodeId">The id of the node that creates the container.</param>
/// <param name="EngineApiVersion">The API version for calls to the engine.</param>
/// <param name="SecretsDirectory">The host directory for the secrets and configs of all tasks. Null if the engine cannot see the
/// files of this machine.</param>
/// <param name="Dependencies">The secrets and configs of this node.</param>
internal sealed record ContainerPlanContext(
    string NodeId,
    Version EngineApiVersion,
    string? SecretsDirectory,
    ITaskDependencies Dependencies
)
{
    /// <summary>The host name and platform for templates. Null if unknown.</summary>
    public NodeDescription? Node { get; init; }

    /// <summary>The driver with which the node connects containers. Empty for none.</summary>
    public string Driver { get; init; } = "";

    /// <summary>Checks whether the path of a cluster volume is a device, and not a directory. Default: no path is a device.</summary>
    public Func<string, bool> IsDevice { get; init; } = static _ => false;
}
