// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Swarm.Api.Ext;

namespace Swarm.Rpc.Internal;

/// <summary>Queues frames for a gRPC stream, so that whoever produces them never waits for the network. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TaskFrameWriter
{
    // Only a peer that ignores its credit can reach this.
    private const int MaxQueuedBytes = 4 * TaskChannel.WindowBytes;

    private readonly Lock _gate = new();
    private readonly Queue<TaskFrame> _frames = new();
    private TaskCompletionSource? _idle;
    private int _queuedBytes;
    private bool _isStopped;

    /// <summary>Queues a frame, unless the writer has stopped or its queue is full.</summary>
    public bool TryWrite(TaskFrame frame)
    {
        lock (_gate)
        {
            if (_isStopped || _queuedBytes > MaxQueuedBytes)
            {
                return false;
            }

            _queuedBytes += TaskChannel.GetCost(frame);
            _frames.Enqueue(frame);
            _idle?.TrySetResult();
            return true;
        }
    }

    /// <summary>Discards the queued frames, and lets <see cref="RunAsync"/> return.</summary>
    public void Stop()
    {
        lock (_gate)
        {
            _isStopped = true;
            _frames.Clear();
            _idle?.TrySetResult();
        }
    }

    /// <summary>Writes frames until the writer is stopped or the stream throws.</summary>
    public async Task RunAsync(IAsyncStreamWriter<TaskFrame> stream)
    {
        while (true)
        {
            TaskFrame? frame;
            lock (_gate)
            {
                if (_isStopped)
                {
                    return;
                }

                if (_frames.TryDequeue(out frame))
                {
                    _queuedBytes -= TaskChannel.GetCost(frame);
                }
                else
                {
                    _idle = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                }
            }

            await (frame is null ? _idle!.Task : stream.WriteAsync(frame));
        }
    }
}
