// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;

namespace Swarm.Manager;

/// <summary>A write that <see cref="RootRotationCore"/> requests. <see cref="RootRotationManager"/> executes it.</summary>
internal abstract record RootRotationOutput : ReactorOutput
{
    /// <summary>Request new certificates from nodes.</summary>
    /// <param name="NodeIds">The ids of the nodes.</param>
    public sealed record Request(IReadOnlyList<string> NodeIds) : RootRotationOutput;

    /// <summary>Replace the root certificate of the cluster with the new one, and the join tokens.</summary>
    /// <param name="NewRoot">The new root certificate. If the cluster has another one since then, the write does nothing.</param>
    /// <param name="Offline">The number of nodes that trust only the former root.</param>
    public sealed record Finish(ByteString NewRoot, int Offline) : RootRotationOutput;

    /// <summary>Remove the cross certificates, because all nodes trust the current root.</summary>
    public sealed record Forget : RootRotationOutput;
}
