// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Runtime.Docker.Guest;

/// <summary>The standard streams of a guest.</summary>
internal interface IGuestStreams : IDisposable
{
    Task<ExecChunk?> ReadAsync(CancellationToken cancellationToken);

    Task WriteAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken);
}
