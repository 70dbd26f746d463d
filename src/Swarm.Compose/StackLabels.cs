// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>The labels by which stacks are found. <c>docker stack</c> uses the same labels, so both programs can manage the same stacks.</summary>
public static class StackLabels
{
    /// <summary>The label with the name of the stack. All objects of a stack have it.</summary>
    public const string Namespace = ObjectNaming.StackLabel;

    /// <summary>The label with the image of a service as in the Compose file, without the digest.</summary>
    public const string Image = "com.docker.stack.image";
}
