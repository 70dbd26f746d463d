// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;

namespace Swarm.Client;

/// <summary>Describes a run in a container. Start with <see cref="RunBuilder.Image"/>.</summary>
[Experimental("SWARM001")]
public sealed class ContainerRunBuilder : RunBuilder, IContainerWorkload
{
    internal ContainerRunBuilder() { }
}
