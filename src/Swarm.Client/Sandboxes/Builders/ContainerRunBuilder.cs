// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Describes a run in a container. Start with <see cref="RunBuilder.Image"/>.</summary>
public sealed class ContainerRunBuilder : RunBuilder, IContainerWorkload
{
    internal ContainerRunBuilder() { }
}
