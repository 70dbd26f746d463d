// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Layers;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Agent.Requests;

/// <summary>Writes a layer's content one buffer behind.</summary>
/// <param name="isIndex">Whether it is an index. That only saves work later, so it is dropped if the disk fails.</param>
internal sealed class ContentSink(DataCall call, LayerWriter writer, long maxBytes, bool isIndex) : ContentStream
{
    private Task _writing = Task.CompletedTask;
    private int _count;
    private long _length;
    private bool _isDropped;

    public override bool CanRead => false;

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException();

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        _length += buffer.Length;
        if (_length > maxBytes)
        {
            throw call.Fail(
                new SwarmException(SwarmErrorCode.ResourceExhausted, $"the files exceed the snapshot's limit of {maxBytes} bytes")
            );
        }

        call.AddProgress(isIndex ? 0 : buffer.Length);
        while (!buffer.IsEmpty)
        {
            int count = Math.Min(buffer.Length, Buffer.Length - _count);
            buffer[..count].CopyTo(Buffer.AsMemory(_count));
            buffer = buffer[count..];
            _count += count;
            if (_count == Buffer.Length)
            {
                await _writing;
                ReadOnlyMemory<byte> full = Buffer;
                _writing = StoreAsync(() => writer.Compress(full.Span, isLast: false));
                SwapBuffers();
                _count = 0;
            }
        }
    }

    /// <summary>Makes the content durable. Returns null for an index that was dropped.</summary>
    public async Task<Layer?> CommitAsync()
    {
        await _writing;
        Layer? layer = null;
        await StoreAsync(() =>
        {
            writer.Compress(Buffer.AsSpan(0, _count), isLast: true);
            layer = writer.Commit();
        });
        return layer;
    }

    private Task<bool> StoreAsync(Action store) =>
        call.InvokeAsync(() =>
        {
            try
            {
                if (!_isDropped)
                {
                    store();
                }
            }
            catch (SwarmException) when (isIndex)
            {
                _isDropped = true;
            }

            return true;
        });
}
