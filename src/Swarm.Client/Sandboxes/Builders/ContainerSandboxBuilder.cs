// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;

namespace Swarm.Client;

/// <summary>Describes a sandbox in a container. Start with <see cref="Sandbox.Image"/>.</summary>
[Experimental("SWARM001")]
public sealed class ContainerSandboxBuilder : SandboxBuilder, IContainerWorkload
{
    internal ContainerSandboxBuilder() { }
}
