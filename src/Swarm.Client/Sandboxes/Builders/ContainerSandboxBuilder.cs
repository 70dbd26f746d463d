// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Describes a sandbox in a container. Start with <see cref="Sandbox.Image"/>.</summary>
public sealed class ContainerSandboxBuilder : SandboxBuilder, IContainerWorkload
{
    internal ContainerSandboxBuilder() { }
}
