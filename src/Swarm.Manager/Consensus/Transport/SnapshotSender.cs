// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Raft;

namespace Swarm.Manager;

/// <summary>Sends a snapshot in chunks. As SwarmKit expects, each chunk repeats the message, and only the data is different.</summary>
internal static class SnapshotSender
{
    /// <summary>Sends a snapshot. Returns false if the snapshot no longer exists. Then the core will send a newer one.</summary>
    internal static async Task<bool> SendAsync(
        CallInvoker invoker,
        RaftMessage message,
        Func<Stream?> open,
        RaftTransport owner,
        CancellationToken stop
    )
    {
        // All members share the mailbox of the transport, so a slow disk must not block it.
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

            // Only each chunk has a timeout. A large snapshot can take long, as long as it makes progress.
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
