// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Agent.Requests;

/// <summary>
/// A layer's content, as an executor reads or writes it. While the executor uses one buffer, the call's mailbox works on the other.
/// Disposing it does nothing, because the call owns the layer. Allows one operation at a time.
/// </summary>
/// <remarks>The base class supplies the overloads that stay in the caller's mailbox.</remarks>
internal abstract class ContentStream : TaskConnection
{
    // Buffers start small, because most layers are.
    private const int MinBufferBytes = 16 * 1024;
    private const int MaxBufferBytes = 512 * 1024;

    private byte[] _spare = [];

    protected byte[] Buffer { get; private set; } = new byte[MinBufferBytes];

    public override Task CompleteWritesAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

    /// <summary>Replaces <see cref="Buffer"/> with the other one, which must be idle.</summary>
    protected void SwapBuffers()
    {
        int length = Math.Min(2 * Buffer.Length, MaxBufferBytes);
        byte[] next = _spare.Length == length ? _spare : new byte[length];
        _spare = Buffer;
        Buffer = next;
    }
}
