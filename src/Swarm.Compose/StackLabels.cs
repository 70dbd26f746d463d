// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>
/// The labels that identify a stack's objects. <c>docker stack</c> uses the same labels, so both tools can manage the same stacks.
/// </summary>
internal static class StackLabels
{
    /// <summary>The label that holds the stack name. It is set on every object in the stack.</summary>
    public const string Namespace = ObjectNaming.StackLabel;

    /// <summary>The label that holds a service's image as written in the Compose file, before digest resolution.</summary>
    public const string Image = "com.docker.stack.image";
}
