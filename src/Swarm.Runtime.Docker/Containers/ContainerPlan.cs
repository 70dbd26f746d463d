// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;
using Swarm.Core;
using Swarm.Runtime.Docker.Secrets;

namespace Swarm.Runtime.Docker.Containers;

/// <summary>The request to the engine that runs one task.</summary>
/// <param name="Name">The name of the container: SERVICE.SLOT.TASKID.</param>
/// <param name="Create">The parameters for the creation. This object belongs to the plan.</param>
/// <param name="Image">The complete image reference.</param>
/// <param name="HasHealthcheck">True if the specification contains a health check. A health check of the image is visible only after the
/// container was created.</param>
/// <param name="StopGrace">The grace period of the container.</param>
/// <param name="RegistryAuth">The credentials for the registry, in the format of Docker clients. Null for none.</param>
/// <param name="Files">The secrets and configs. These files must exist on the host before the container starts.</param>
internal sealed record ContainerPlan(
    string Name,
    CreateContainerParameters Create,
    ImageReference Image,
    bool HasHealthcheck,
    TimeSpan StopGrace,
    string? RegistryAuth,
    IReadOnlyList<DependencyFile> Files);
