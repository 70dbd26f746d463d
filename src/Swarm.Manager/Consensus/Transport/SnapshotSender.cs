// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Raft;

namespace Swarm.Manager;

/// <summary>Sends a snapshot in chunks, repeating the message metadata in each one as SwarmKit expects.</summary>
internal static class SnapshotSender
{
    /// <summary>Sends a snapshot. Returns false if it no longer exists, in which case the Raft core sends a newer one.</summary>
    internal static async Task<bool> SendAsync(
        CallInvoker invoker,
        RaftMessage message,
        Func<Stream?> open,
        RaftTransport owner,
        CancellationToken stop
    )
    {
        // All peers share the transport's mailbox, so a slow disk must not block it.
        Mailbox disk = owner.Disk;
        Stream? content = await disk.InvokeAsync(open);
        if (content is null)
        {
            return false;
        }

        try
        {
            await SendAsync(invoker, message, content, owner, stop);
            return true;
        }
        finally
        {
            disk.Post(content.Dispose);
        }
    }

    private static async Task SendAsync(
        CallInvoker invoker,
        RaftMessage message,
        Stream content,
        RaftTransport owner,
        CancellationToken stop
    )
    {
        using AsyncClientStreamingCall<RaftEnvelope, Api.StreamRaftMessageResponse> call = invoker.AsyncClientStreamingCall(
            RaftMethods.Stream,
            null,
            new CallOptions(cancellationToken: stop)
        );
        using ITimer late = owner.Mailbox.Time.CreateTimer(
            static call => ((IDisposable)call!).Dispose(),
            call,
            RaftTransportLimits.SnapshotChunkTimeout,
            Timeout.InfiniteTimeSpan
        );

        // Only one chunk is in memory at a time. The write copies it, so the buffer can be reused.
        byte[] chunk = new byte[RaftTransportLimits.SnapshotChunkBytes];
        for (bool sent = false; ; sent = true)
        {
            int length = await owner.Disk.InvokeAsync(() => content.ReadAtLeast(chunk, chunk.Length, throwOnEndOfStream: false));
            if (length == 0 && sent)
            {
                break;
            }

            // The timeout is per chunk, so a large snapshot can take as long as it needs while it makes progress.
            late.Change(RaftTransportLimits.SnapshotChunkTimeout, Timeout.InfiniteTimeSpan);
            await call.RequestStream.WriteAsync(
                new RaftEnvelope(new RaftMessageWire(message, chunk.AsMemory(0, length))),
                CancellationToken.None
            );
        }

        late.Change(RaftTransportLimits.SnapshotEndTimeout, Timeout.InfiniteTimeSpan);
        await call.RequestStream.CompleteAsync();
        await call.ResponseAsync;
    }
}
